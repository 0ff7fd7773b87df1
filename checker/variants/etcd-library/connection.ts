/**
 * Connects to the Go program that drives etcd's Raft library (the driver). Requests are
 * synchronous, because the explorer cannot await a transition.
 */

import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, openSync, readSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import type { RaftStepResult } from "../../../model/raft/inputs.ts";
import type { StepFunctionCall } from "../step-call.ts";

export type EtcdDriverRequest = Omit<StepFunctionCall, "result">;

/** The result of a step, with the library's log lines. After a panic, `node` is meaningless. */
export type EtcdDriverResult = Omit<RaftStepResult, "events"> & {
  readonly lines: readonly string[];
  /** The keys are the numbers of the probes in a patch that the step has passed. */
  readonly ran?: Readonly<Record<string, true>>;
};

/** Computes one step, or says why it cannot. */
export type EtcdDriver = (
  request: EtcdDriverRequest,
) => EtcdDriverResult | { readonly refused: string };

/**
 * Starts the driver and connects to it through named pipes, which Node can read with blocking
 * calls. The driver exits when the current thread ends.
 */
export function connectToEtcdDriver(binary: string): EtcdDriver {
  const directory = mkdtempSync(join(tmpdir(), "quorate-pipes-"));
  const pipes = [join(directory, "requests"), join(directory, "responses")] as const;
  execFileSync("mkfifo", pipes);
  // Opening a named pipe blocks until its other end is opened. The shell opens both pipes even if
  // the binary cannot start, so the `openSync` calls below do not block forever. The driver is
  // detached so that it survives Ctrl-C, because an interrupted search still needs it to record
  // traces.
  spawn("/bin/sh", ["-c", 'exec "$0" 3<"$1" 4>"$2"', binary, ...pipes], {
    stdio: ["ignore", "ignore", "inherit"],
    env: { GOMAXPROCS: "1", GOGC: "800" },
    detached: true,
  }).unref();
  const requests = openSync(pipes[0], "w");
  const responses = openSync(pipes[1], "r");
  rmSync(directory, { recursive: true });

  const buffer = Buffer.alloc(1 << 16);
  const exited = { refused: "the driver has exited" };
  return (request) => {
    try {
      writeFileSync(requests, `${JSON.stringify(request)}\n`);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EPIPE") return exited;
      throw error;
    }
    let line = "";
    while (!line.endsWith("\n")) {
      const length = readSync(responses, buffer);
      if (length === 0) return exited;
      line += buffer.toString("utf8", 0, length);
    }
    return JSON.parse(line) as ReturnType<EtcdDriver>;
  };
}
