/**
 * The library's functions that read, replay and export traces.
 *
 * A trace is the record of one execution, such as the counterexample that `check` returns. A script can
 * replay it to inspect each state, or export it, for example as an HTML report.
 */

import type { UserProperty } from "#checker/core/properties/user-code/user-property.ts";
import { toStateView, type StateView } from "#checker/core/properties/user-code/views.ts";
import { resolveModule } from "#checker/core/variant-steps/loaded-module.ts";
import { assertTraceUsesVariantModule, verifyTrace } from "#checker/library/replay/verify.ts";
import { createOptionsValidator } from "#checker/model-check/options/options-validator.ts";
import { parseUserProperty } from "#checker/model-check/options/property-files.ts";
import type { VariantModule } from "#checker/model-check/modules/types.ts";
import type { Trace } from "#traces/format/documents.ts";
import { parseTraceDocument } from "#traces/format/read.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import { unwrapOrThrowUsageError, UsageError } from "#traces/util/usage-error.ts";
import { stringSchema, toVariant } from "./arguments.ts";
import { verifyAndExportTrace } from "./export-trace.ts";

/** The trace of a rolling upgrade may need two modules. */
type Modules = string | VariantModule | readonly (string | VariantModule)[];

/** Validates a trace, and loads its variant module if one is given. */
function prepareTrace(given: Trace, variant: Modules = []): Trace {
  if ((given as Trace | null) === null)
    throw new UsageError(
      'trace: got null. A check has no counterexample unless its verdict is "fail".',
    );
  const trace = parseTrace(JSON.stringify(given));
  for (const each of [variant].flat()) assertTraceUsesVariantModule(trace, toVariant(each));
  return trace;
}

/**
 * Parses a trace and validates it against its schema. Use {@link replay} to verify its steps.
 *
 * @param text - The contents of a `.trace.json` file.
 * @returns The trace.
 * @throws {@link UsageError} if the text is not a trace that this release can read.
 * @example
 * ```ts
 * const trace = parseTrace(readFileSync("traces/examples/incident.trace.json", "utf8"));
 * ```
 */
export function parseTrace(text: string): Trace {
  if (typeof text !== "string") throw new UsageError("trace: expected JSON text.");
  return unwrapOrThrowUsageError(parseTraceDocument(text));
}

/**
 * Renders a trace in another format, like `quorate export`.
 *
 * @param trace - A trace from {@link check} or {@link parseTrace}.
 * @param format - A name from {@link exportFormats}.
 * @param variant - The variant module with which the trace was recorded. It may be omitted if this
 *   process has already loaded it.
 * @returns The contents of the exported file.
 * @throws {@link UsageError} if the format is unknown or the trace is invalid.
 * @example
 * ```ts
 * writeFileSync("trace.html", await exportTrace(trace, "html"));
 * ```
 */
export async function exportTrace(
  trace: Trace,
  format: string,
  variant?: Modules,
): Promise<string> {
  createOptionsValidator("exportTrace", { format: stringSchema }, ["format"])({ format });
  return await verifyAndExportTrace(prepareTrace(trace, variant), format);
}

/** The result of {@link replay}. */
export type ReplayResult =
  /**
   * `states[0]` is the initial state, and `states[n]` that after step n. If only the steps could be
   * verified, `unverified` says why the claim could not.
   */
  | { readonly ok: true; readonly states: readonly StateView[]; readonly unverified?: string }
  /**
   * `step` is the number of the first step that differs from the model, or null if the mismatch
   * concerns the whole trace.
   */
  | { readonly ok: false; readonly step: number | null; readonly error: string };

/**
 * Re-executes a trace in the model, like `quorate replay`. Every state, message and log line must
 * match, and a counterexample must violate its property.
 *
 * @param trace - A trace from {@link check} or {@link parseTrace}.
 * @param property - The custom property that the trace violates, if any. If it is omitted, only the
 *   steps of such a trace are verified.
 * @param variant - The variant module with which the trace was recorded. It may be omitted if this
 *   process has already loaded it.
 * @returns The states of the execution, or the first mismatch.
 * @throws {@link UsageError} if the trace or the property is malformed.
 * @example
 * ```ts
 * const result = replay(trace);
 * if (result.ok) console.log(result.states.at(-1).members.map(({ role }) => role));
 * ```
 */
export function replay(
  trace: Trace,
  property: UserProperty | null = null,
  variant?: Modules,
): ReplayResult {
  const adapted = property === null ? null : parseUserProperty(property, "the property");
  const found = verifyTrace(prepareTrace(trace, variant), adapted);
  if (!found.ok) return found;
  const cluster = { members: trace.members, rules: resolveModule(trace.rules) };
  const states = found.path.states.map((state) => toStateView(state, cluster));
  return { ok: true, states, ...pickDefined(found, ["unverified"]) };
}
