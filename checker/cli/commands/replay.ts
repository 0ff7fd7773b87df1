/** `quorate replay`: verifies a trace against the model. */

import type { Command } from "commander";

import type { Trace } from "../../../traces/format/documents.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { describeTraceConfiguration } from "../../../traces/render/configuration.ts";
import { quoteForShell } from "../../../traces/util/format.ts";
import { formatCounterexample } from "../../../traces/render/counterexample.ts";
import { assertTraceUsesVariantModule, verifyTrace } from "../../check/replay.ts";
import { loadUserProperties, readTextFile } from "../../check/options/user-files.ts";
import { findInvariant } from "../../properties/properties.ts";
import { UsageError, unwrapOrThrowUsageError } from "../../usage-error.ts";
import { resolveVariant } from "../../check/options/setup.ts";
import { formatFields } from "../output/bounds.ts";
import type { CommandContext } from "./options.ts";

export const variantHelp = "the variant module, or etcd-library, with which the trace was recorded";

export interface ReplayCommandOptions {
  /** The file that defines the trace's property, if it is a user-defined property. */
  readonly property?: string;
  /** The variant module with which the trace was recorded. */
  readonly variant?: string;
}

export function addReplayCommand(program: Command, { out, setExitCode }: CommandContext): void {
  program
    .command("replay")
    .description("verify a trace against the model")
    .argument("<trace>", "the trace file (JSON)")
    .option("--variant <file>", variantHelp)
    .option(
      "--property <file>",
      "the file that defines the trace's property, if it is not built in",
    )
    .action((path: string, options: ReplayCommandOptions) => {
      setExitCode(runReplayCommand(path, out, options));
    });
}

/**
 * Replays a trace and rechecks its property. Returns exit code 0 if the trace is valid in the
 * model, and 1 otherwise.
 */
export function runReplayCommand(
  path: string,
  out: (text: string) => void,
  { property: file, variant }: ReplayCommandOptions = {},
): number {
  const trace = readTraceFile(path, variant);
  const property =
    file === undefined ? findInvariant(trace.claim.property) : loadUserProperty(trace, file);
  const found = verifyTrace(trace, property);
  if (!found.ok) {
    out(`${path}: ${found.error}`);
    return 1;
  }
  const { steps, claim } = trace;
  const { property: name, propertyFile, step, cycle, kind } = claim;
  const cycleNote =
    cycle === undefined
      ? ""
      : `, including two iterations of the cycle that starts at step ${cycle.start + 1}`;
  out(
    `${path}: ${steps.length} steps replayed${cycleNote}; every state, message and log line matches.`,
  );
  if (trace.history !== undefined)
    out('The trace was not compared with the original logs. Use "quorate validate" to check them.');
  if (kind === "witness" || kind === "deadlock")
    out(
      `The verdict on ${name} was not checked, because that requires a search. Use "quorate check" to run one.`,
    );
  if (kind === "walk") out("No property was checked, because the trace is not a counterexample.");
  if (propertyFile !== undefined && property === null) {
    out(
      `${name} is defined in ${quoteForShell(propertyFile)} and was not checked. To check the property, add --property ${quoteForShell(propertyFile)}.`,
    );
  } else if (kind === "counterexample") {
    out(`${name} is violated at step ${(step ?? -1) + 1}: ${found.reason}`);
  } else if (kind !== "walk") {
    out(`${name}: ${found.reason}`);
  }
  if (steps.some(({ differs }) => differs !== undefined))
    out("The differences from the base (*) are those in the file, and were not checked.");
  const fields = describeTraceConfiguration({ ...trace, variant: found.variant });
  for (const line of ["", ...formatFields([{ label: path, fields }])]) out(line);
  if (kind !== "walk") for (const line of ["", ...formatCounterexample(trace)]) out(line);
  return 0;
}

function loadUserProperty(
  { claim: { property: name } }: Trace,
  file: string,
): ReturnType<typeof loadUserProperties>[number] {
  const properties = loadUserProperties(file);
  const found = properties.find((property) => property.name === name);
  if (found !== undefined) return found;
  const names = properties.map((property) => property.name).join(", ");
  throw new UsageError(
    `--property ${file}: this file exports ${names}. Pass the file that defines ${name}.`,
  );
}

/** Reads a trace, and loads its variant module if the user has named one. */
export function readTraceFile(path: string, variant?: string): Trace {
  const trace = unwrapOrThrowUsageError(
    parseQuorateDocument("quorate-trace", readTextFile(path)),
    path,
  );
  if (variant !== undefined) assertTraceUsesVariantModule(trace, resolveVariant(variant));
  return trace;
}
