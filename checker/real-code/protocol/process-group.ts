/**
 * Starts a command so that neither it nor its children can outlive quorate.
 *
 * An adapter often runs as a child of its command, for example under `go run` or `sh -c`. Killing only the
 * command would leave a hung adapter spinning forever. So we put them in a process group, and kill the group.
 */

import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";

import { attempt, noop, once } from "es-toolkit";

import { describeSystemError } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export interface ProcessGroup {
  readonly child: ChildProcessWithoutNullStreams;
  /** Kills the process and its children at once. */
  readonly kill: () => void;
}

const isWindows = process.platform === "win32";

/**
 * @param onError - Is called if the command cannot start, and Node.js reports that asynchronously.
 * @throws UsageError if the command cannot start, and Node.js reports that at once.
 */
export function spawnGroup(
  [program, ...args]: readonly string[],
  onError: (error: UsageError) => void,
): ProcessGroup {
  // A separate process group also keeps Ctrl-C from reaching the adapter, which would look like a crash.
  const [error, child] = attempt(() => spawn(program!, args, { detached: !isWindows }));
  if (child === null) throw describeSpawnError(program!, error as NodeJS.ErrnoException);
  child.on("error", (cause) => onError(describeSpawnError(program!, cause)));

  const { pid } = child;
  if (pid === undefined) return { child, kill: noop };
  return { child, kill: once(isWindows ? () => killTree(child) : guardGroup(pid)) };
}

/** Windows needs no guard: if quorate is killed, Windows itself ends the processes that Node.js started. */
function killTree(child: ChildProcessWithoutNullStreams): void {
  spawnSync("taskkill", ["/pid", String(child.pid), "/t", "/f"]);
  child.kill();
}

/**
 * Makes sure that a process group is killed even if quorate receives SIGKILL, which no signal handler can catch.
 * A small shell waits for its input to close, which happens when quorate exits, and then kills the group.
 *
 * @returns A function that kills the group now.
 */
function guardGroup(pid: number): () => void {
  const guard = spawn("/bin/sh", ["-c", `read line; kill -s KILL -- -${pid}`], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
  });
  // A container may have no shell.
  guard.on("error", noop);
  return () => {
    // This fails if the whole group has already ended.
    attempt(() => process.kill(-pid, "SIGKILL"));
    guard.kill("SIGKILL");
  };
}

function describeSpawnError(program: string, error: NodeJS.ErrnoException): UsageError {
  const reasons: Record<string, string> = {
    ENOENT: /[\\/]/.test(program)
      ? "no such program"
      : "no such program. For a file in this folder, begin its name with ./",
    ENOTDIR: "a part of its path is not a folder",
    EACCES: "it is not executable. For a script, name its interpreter first, as in: node FILE",
  };
  const reason = /\.(bat|cmd)$/i.test(program)
    ? "a batch file needs its interpreter, as in: cmd /c FILE"
    : (reasons[error.code ?? ""] ?? describeSystemError(error));
  return new UsageError(`cannot start the adapter ${program}: ${reason}`);
}
