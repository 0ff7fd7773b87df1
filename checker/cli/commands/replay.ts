/** `quorate replay`: verifies a trace against the model. */

import type { Command } from "commander";

import type { Trace } from "../../../traces/format/documents.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { describeTraceConfiguration } from "../../../traces/render/configuration.ts";
import { quoteForShell } from "../../../traces/util/format.ts";
import { formatCounterexample } from "../../../traces/render/counterexample.ts";
import { assertTraceUsesVariantModule, verifyTrace } from "../../check/replay.ts";
import {
  findBuiltInVariant,
  loadUserProperties,
  readTextFile,
} from "../../check/options/user-files.ts";
import { findInvariant, findProperty } from "../../properties/properties.ts";
import { UsageError, unwrapOrThrowUsageError } from "../../usage-error.ts";
import { resolveVariant, withPreVote } from "../../check/options/setup.ts";
import { formatFields } from "../output/bounds.ts";
import { toCliArguments } from "../../../traces/format/options.ts";
import { repeatTrace } from "../../check/replay-on.ts";
import { findMisusedName } from "../../check/trace-names.ts";
import { hasUserModule } from "../../variants/mutants.ts";
import { formatRepeatedTrace } from "../output/replay-report.ts";
import type { CommandContext } from "./options.ts";

export const variantHelp = "the variant module, or etcd-library, with which the trace was recorded";

export interface ReplayCommandOptions {
  /** The file that defines the trace's property, if it is a user-defined property. */
  readonly property?: string;
  /** The variant module with which the trace was recorded. */
  readonly variant?: string;
  /** Another variant, on which to take the trace's actions. */
  readonly on?: string;
}

export function addReplayCommand(program: Command, { out, setExitCode }: CommandContext): void {
  program
    .command("replay")
    .description("verify a trace against the model")
    .argument("<trace>", "the trace file (JSON)")
    .option(
      "--on <variant>",
      "take its actions on another variant; exit 1 if they still violate the property",
    )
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
 * model, and 1 otherwise. With `on`, the code is that of a check: 1 for a violation, 3 if undecided.
 */
export function runReplayCommand(
  path: string,
  out: (text: string) => void,
  { property: file, variant, on }: ReplayCommandOptions = {},
): number {
  const trace = readTraceFile(path, variant);
  const property =
    file === undefined ? findInvariant(trace.claim.property) : loadUserProperty(trace, file);
  if (on !== undefined) {
    const { propertyFile } = trace.claim;
    if (propertyFile !== undefined && file === undefined)
      throw new UsageError(
        `--on: ${trace.claim.property} is not built in. Add --property ${quoteForShell(propertyFile)}.`,
      );
    // A module is usually mended in place, so the one that recorded the trace may be gone.
    const isVerifiable = variant !== undefined || !hasUserModule(trace.rules);
    const verified = isVerifiable ? verifyTrace(trace, property) : null;
    const error = verified?.ok === false ? verified.error : findUnusablePart(trace, property);
    if (error !== null) throw new UsageError(`${path}: ${error}`);
    const { other, args } = resolveOtherVariant(trace, on);
    const repeated = repeatTrace(trace, other, property);
    for (const line of formatRepeatedTrace(trace, repeated, args)) out(line);
    return { pass: 0, fail: 1, unknown: 3 }[repeated.verdict];
  }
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

/** Describes what keeps a trace from being repeated, as far as that shows without its module. */
function findUnusablePart(trace: Trace, property: object | null): string | null {
  const { kind, property: name } = trace.claim;
  if (kind !== "walk" && (property ?? findProperty(name)) === null)
    return `claim.property: "${name}" is not a property.`;
  try {
    formatCounterexample(trace);
  } catch {
    return "the steps are malformed; expected a trace that quorate has written.";
  }
  return findMisusedName(trace);
}

/** A file takes no suffix, so it keeps a `--pre-vote` or `--no-pre-vote` that the trace's file had. */
function resolveOtherVariant(trace: Trace, name: string) {
  const given = resolveVariant(name);
  const areFiles = [name, trace.variant].every((each) => findBuiltInVariant(each) === null);
  const keepsOption = areFiles && /\+(no-)?prevote$/.test(trace.variant);
  const other = keepsOption ? withPreVote(given, trace.rules.preVote) : given;
  const options = other === given ? [] : toCliArguments({ preVote: other.rules.preVote });
  return { other, args: [name, ...options] };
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
