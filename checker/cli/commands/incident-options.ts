/** Defines the options of `quorate incident`, and turns them back into a command line. */

import { join } from "node:path";

import { pick } from "es-toolkit";

import type { IncidentOptions } from "#checker/incident/diagnosis/incident.ts";
import { defaultMaxSeconds } from "#checker/check/executors/default-limits.ts";
import { formatCommandHint } from "#checker/check/options/command-hint.ts";
import { toCliArguments } from "#checker/check/options/flags.ts";
import { readMemoryLimitMb } from "#checker/check/executors/memory-limit.ts";
import { quoteForShell } from "#traces/util/format.ts";

export interface IncidentCommandOptions extends IncidentOptions {
  /** The names that the user gave to members, each as NAME=ID. */
  readonly member: readonly string[];
  /** The directory for the HTML report, the traces and the scenario, or false to write no file. */
  readonly out: string | false;
  readonly format: "text" | "json";
  readonly quiet?: boolean;
  readonly maxMemory?: string;
}

export const defaultDirectory = join("traces-out", "incident");

/** Returns the same command with ten times the time or, if that is what ran out, twice the memory. */
export function formatRetryCommand(
  paths: readonly string[],
  options: IncidentCommandOptions,
  needsMemory = false,
): string {
  const kept = pick(options, [
    "outage",
    "heartbeatInterval",
    "electionTick",
    "maxSeconds",
    "maxMemory",
  ]);
  const destination = options.out === defaultDirectory ? {} : { out: options.out };
  const raisedLimit = needsMemory
    ? { maxMemory: `${2 * readMemoryLimitMb()}MB` }
    : { maxSeconds: 10 * Math.max(options.maxSeconds ?? 0, defaultMaxSeconds) };
  const args = [
    ...paths,
    ...options.member.flatMap((alias) => ["--member", alias]),
    ...toCliArguments({ ...kept, ...destination, ...raisedLimit }),
  ];
  return formatCommandHint(`incident ${args.map(quoteForShell).join(" ")}`);
}
