/** Starts a command so that neither its process nor any child of that outlives quorate, however quorate ends. */

import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";

import { attempt, noop, once } from "es-toolkit";

import { describeSystemError } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export interface ProcessGroup {
  readonly child: ChildProcessWithoutNullStreams;
  /** Ends the process and its children at once. */
  readonly kill: () => void;
}

const isWindows = process.platform === "win32";

/**
 * Node.js throws some of the reasons why a command cannot start, and reports others later, which go to `onError`.
 *
 * @throws UsageError
 */
export function spawnGroup(
  [program, ...args]: readonly string[],
  onError: (error: UsageError) => void,
): ProcessGroup {
  // In a process group of its own, it can be ended with its children, and a Ctrl-C reaches only us.
  const [error, child] = attempt(() => spawn(program!, args, { detached: !isWindows }));
  if (child === null) throw describeSpawnError(program!, error as NodeJS.ErrnoException);
  child.on("error", (cause) => onError(describeSpawnError(program!, cause)));

  const { pid } = child;
  if (pid === undefined) return { child, kill: noop };
  return { child, kill: once(isWindows ? () => killTree(child) : guardGroup(pid)) };
}

/** If quorate dies, Windows itself ends the processes that Node.js has started. */
function killTree(child: ChildProcessWithoutNullStreams): void {
  spawnSync("taskkill", ["/pid", String(child.pid), "/t", "/f"]);
  child.kill();
}

/**
 * Starts a shell that kills the group once its own input ends, which it does when quorate dies. No handler of
 * signals could do that after SIGKILL. Returns a function that kills the group now.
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
    ENOENT: "no such program. For a file in this folder, begin its name with ./",
    ENOTDIR: "a part of its path is no folder",
    EACCES: "it is not executable. For a script, name its interpreter first, as in: node FILE",
  };
  const reason = /\.(bat|cmd)$/i.test(program)
    ? "a batch file needs its interpreter, as in: cmd /c FILE"
    : (reasons[error.code ?? ""] ?? describeSystemError(error));
  return new UsageError(`cannot start the adapter ${program}: ${reason}`);
}
