/**
 * Starts server processes and creates directories that do not outlive the current process, even if
 * it receives SIGKILL.
 */

import { spawn, type ChildProcess } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Writable } from "node:stream";

/**
 * Creates a directory and returns a function that removes it. A watchdog process is started before
 * the directory is created, and removes the directory if the current process is killed.
 */
export function createSelfCleaningDirectory(directory: string): () => void {
  const watchdog = spawn("/bin/sh", ["-c", 'read -r over; sleep 1; rm -rf -- "$DIRECTORY"'], {
    env: { ...process.env, DIRECTORY: directory },
    stdio: ["pipe", "ignore", "ignore"],
    // In its own process group, the watchdog survives Ctrl-C.
    detached: true,
  });
  // Ignore a missing shell here; the error is reported when a server is started.
  watchdog.on("error", () => undefined).unref();
  mkdirSync(join(directory, "logs"), { recursive: true, mode: 0o700 });
  return () => {
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
    watchdog.kill("SIGKILL");
  };
}

export interface ServerProcess {
  readonly process: ChildProcess;
  /** Returns the exit status and the most relevant log line, or null while the server runs. */
  readonly exitStatus: () => string | null;
}

/**
 * A shell script that runs the server with a watchdog. The watchdog kills the server when its pipe
 * closes, which happens even if the current process gets SIGKILL. If the server exits first, the watchdog
 * exits without sending a signal, because the PID may have been reused.
 */
const watchdogScript = `
( read -r over <&3 || kill -9 $$ ) >/dev/null 2>&1 &
exec "$@" 3<&-
`;

/**
 * Matches a line that reports a fatal error. `exitStatus` prefers such a line to the last line of
 * output, because etcd may print its usage text after the error.
 */
const fatalLinePattern = /"level":"(fatal|panic)"|not defined|invalid value|\b(fatal|panic)\b/i;

/** Runs `command` in `directory`, and passes each line of its output to the callback. */
export function spawnServerWithWatchdog(
  command: readonly string[],
  directory: string,
  onLine: (text: string) => void,
): ServerProcess {
  // ETCD_* environment variables would change the server's configuration.
  const environment = Object.entries(process.env).filter(([name]) => !name.startsWith("ETCD"));
  const child = spawn("/bin/sh", ["-c", watchdogScript, directory, ...command], {
    cwd: directory,
    env: { ...Object.fromEntries(environment), TZ: "UTC" },
    stdio: ["ignore", "pipe", "pipe", "pipe"],
  });
  let [exitStatus, lastLine]: [string | null, string] = [null, ""];
  for (const stream of [child.stdout, child.stderr]) {
    if (stream === null) continue;
    createInterface({ input: stream }).on("line", (text) => {
      onLine(text);
      if (text.trim() !== "" && (!fatalLinePattern.test(lastLine) || fatalLinePattern.test(text)))
        lastLine = text;
    });
  }
  const watchdog = child.stdio[3] as Writable;
  watchdog.on("error", () => undefined);
  child.on("error", (error) => (exitStatus ??= error.message));
  child.on("exit", (code, signal) => {
    watchdog.end("over\n");
    exitStatus ??= signal ?? `exit code ${code ?? "unknown"}`;
  });
  return {
    process: child,
    exitStatus: () => (exitStatus === null ? null : `${exitStatus}. Last log line: ${lastLine}`),
  };
}
