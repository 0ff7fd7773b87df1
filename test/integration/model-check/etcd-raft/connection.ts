/**
 * Connects to the Go program that drives etcd's Raft library (the driver). Requests are
 * synchronous, because the explorer cannot await a transition.
 */

import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, openSync, readSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { StringDecoder } from "node:string_decoder";

import { pick } from "es-toolkit";

import { memoizeByObject } from "#model/memoize.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { RaftStepResult, InputWithChosenTimeouts } from "#model/raft/inputs.ts";
import type { NodeState, RaftLog } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** An input of the model's step function, or one that only the server around a node sees. */
export type EtcdDriverInput = (
  | InputWithChosenTimeouts
  | { readonly kind: "none" | "pauseApply" }
  /** By default, it ends at the applied entry. */
  | { readonly kind: "compact"; readonly end?: RaftLog["base"] }
  /** Delivers a message that the library has sent (see {@link EtcdDriverResult.wires}). */
  | { readonly kind: "deliver"; readonly wire: string; readonly draws: readonly number[] }
) & {
  /** Replaces the election timeout that the node has drawn, in ticks. */
  readonly timeout?: number;
};

/** A step of a node that is first restored from a state, or of a member as its last step left it. */
export type EtcdDriverRequest = { readonly input: EtcdDriverInput } & (
  { readonly node: NodeState; readonly rules: RaftRules } | { readonly member: NodeId }
);

/** The result of a step, with the library's log lines. After a panic, `node` is meaningless. */
export type EtcdDriverResult = Omit<RaftStepResult, "events"> & {
  readonly lines?: readonly string[];
  /** Unless the node was restored, each message of `sent` in the library's own encoding. */
  readonly wires?: readonly string[];
  /** Whether `panic` comes from a check of the driver, and not from the library. */
  readonly isObjection?: boolean;
};

/** @throws UsageError if the driver cannot compute the step, as when the library lacks a field. */
export type EtcdDriver = (request: EtcdDriverRequest) => EtcdDriverResult;

/**
 * Starts the driver and connects to it through named pipes, which Node can read with blocking
 * calls. The driver exits when the current thread ends.
 */
export function connectToEtcdDriver(binary: string): EtcdDriver {
  const directory = mkdtempSync(join(tmpdir(), "quorate-pipes-"));
  const pipes = [join(directory, "requests"), join(directory, "responses")] as const;
  execFileSync("mkfifo", pipes);
  // Opening a named pipe blocks until its other end is opened. The shell opens both pipes even if
  // the binary cannot start, so the `openSync` calls below do not block forever.
  spawn("/bin/sh", ["-c", 'exec "$0" 3<"$1" 4>"$2"', binary, ...pipes], {
    stdio: ["ignore", "ignore", "inherit"],
    env: { GOMAXPROCS: "1", GOGC: "800" },
  }).unref();
  const requests = openSync(pipes[0], "w");
  const responses = openSync(pipes[1], "r");
  rmSync(directory, { recursive: true });

  const buffer = Buffer.alloc(1 << 16);
  const decoder = new StringDecoder();
  /** Returns null if the driver has exited. */
  function exchange(request: string): string | null {
    try {
      writeFileSync(requests, request);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "EPIPE") return null;
      throw error;
    }
    for (let line = ""; ;) {
      const length = readSync(responses, buffer);
      if (length === 0) return null;
      const text = decoder.write(buffer.subarray(0, length));
      line += text;
      if (text.endsWith("\n")) return line;
    }
  }

  return (request) => {
    const rules = "rules" in request ? selectOptions(request.rules) : undefined;
    const line = exchange(`${JSON.stringify({ ...request, rules })}\n`);
    if (line === null) throw new UsageError("the driver has exited.");
    const result = JSON.parse(line) as EtcdDriverResult & { readonly refused?: string };
    if (result.refused === undefined) return result;
    throw new UsageError(`the driver cannot run this library: ${result.refused}.`);
  };
}

/** Returns the rules that the driver reads (`probeRules` in driver/probe/server.go). */
const selectOptions = memoizeByObject((rules: RaftRules) => ({
  members: rules.members.length,
  ...pick(rules, ["electionTick", "heartbeatTick", "maxInflight", "oneEntryPerAppend"]),
  ...pick(rules, ["checkQuorum", "preVote", "readOnly"]),
}));
