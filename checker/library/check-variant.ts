/**
 * Implements `check`, the library's counterpart of `quorate check`.
 *
 * It plans and runs the same searches as the command, but returns the verdicts and traces as data. That
 * lets a user assert in a unit test that, say, a module passes.
 */

import { isPlainObject, pick } from "es-toolkit";

import type { OverallVerdict } from "#checker/verdict/decide.ts";
import {
  checkOptionSchemas,
  flagNames,
  type CheckRequestOptions,
} from "#checker/model-check/check/check-options.ts";
import {
  findFatalError,
  selectForEachProperty,
} from "#checker/model-check/check/primary-failure.ts";
import { computeDeadlineMs } from "#checker/core/default-limits.ts";
import { createLocalExecutor } from "#checker/model-check/check/executors/this-thread.ts";
import { planCheck } from "#checker/model-check/check/plan.ts";
import { createCheckRequest } from "#checker/model-check/check/check-request.ts";
import { listSearchResults, summarizeRow } from "#checker/model-check/check/report/json.ts";
import type { RowSummary, ReportedResult } from "#checker/model-check/check/report/schema.ts";
import type { Row } from "#checker/model-check/check/result.ts";
import { runCheck } from "#checker/model-check/check/run-plan.ts";
import { retryWithShortestTimeout } from "#checker/model-check/check/shorter-timeout.ts";
import type { UserProperty } from "#checker/core/properties/user-code/user-property.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { createOptionsValidator } from "#checker/model-check/options/options-validator.ts";
import { nameOrDocumentSchema, settingNames } from "#checker/model-check/options/schema.ts";
import type { TraceWithEvents } from "#traces/format/documents.ts";
import { withEvents } from "#traces/render/counterexample.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { parseTexts, toVariant, type ModelConfig, type WithText } from "./arguments.ts";
import type { AcceptedPropertyText } from "./property-name.ts";

/** The options of {@link check}. Each has the name of the command's flag, in camelCase. */
export interface CheckOptions extends WithText<
  Pick<CheckRequestOptions, (typeof flagNames)[number]>
> {
  /**
   * The only properties to check: built-in names, the groups "safety" and "liveness", custom
   * properties, or the paths of files that export some. Each must be decided.
   */
  readonly property?: PropertyOption<string>;
  /**
   * @experimental Checks the rolling upgrade from this variant to the first argument, one member after
   *   another.
   */
  readonly from?: ModelConfig["variant"];
  /** An `AbortSignal` that stops the search. The promise then resolves with the results found so far. */
  readonly signal?: { readonly aborted: boolean };
}

type PropertyOption<Text> = Text | UserProperty | readonly (Text | UserProperty)[];

/**
 * The options with a spell-checked `property`. The compiler infers `Text` from the first half of its
 * type, and checks the spelling with the second.
 */
type SpellCheckedOptions<Variant extends string, Text extends string> = Omit<
  CheckOptions,
  "property"
> & {
  readonly property?: PropertyOption<Text> &
    NoInfer<PropertyOption<AcceptedPropertyText<Variant, Text>>>;
};

/** The result of {@link check}. */
export interface CheckResult {
  readonly verdict: OverallVerdict;
  /** The verdict and the scopes of each property. It is one entry of `summary` in report.json. */
  readonly summary: RowSummary;
  /** The trace of the most important violation, or null unless the verdict is "fail". */
  readonly counterexample: TraceWithEvents | null;
  /**
   * For each property that has one, by name: its counterexample, its worst case, or a trace that
   * suggests a violation.
   */
  readonly traces: Readonly<Record<string, TraceWithEvents>>;
  /** The number of states that were searched exhaustively. */
  readonly states: number;
  /** @experimental The result of each property in each search. */
  readonly results: readonly ReportedResult[];
}

/**
 * Checks one variant like `quorate check`, but on the caller's thread.
 *
 * @param variant - A name such as "etcd-3.6", the path of a module or JSON file, or the contents of either.
 * @returns The verdicts with their traces and bounds. A violation is a result, not an error.
 * @throws UsageError if an option is unknown, invalid or without effect, or if a module or a
 *   property throws before a violation is found.
 * @example
 * ```ts
 * const { summary, counterexample } = await check("etcd-3.1.4", { maxRounds: 8 });
 * summary.properties["ElectionRounds:8"].verdict; // "violated"
 * counterexample.steps;
 * ```
 */
export async function check<Variant extends string = string, Text extends string = string>(
  variant: Variant | Exclude<ModelConfig["variant"], string>,
  options: SpellCheckedOptions<Variant, Text> = {},
): Promise<CheckResult> {
  rejectSettingsAsOptions(options);
  validateVariant({ variant });
  const { property, signal, from, ...others } = validateOptions(
    parseTexts(options),
  ) as CheckOptions;
  const asked = property === undefined ? others : { ...others, properties: [property].flat() };
  return toCheckResult(
    await checkOnThisThread(variant, asked as CheckRequestOptions, signal, from),
  );
}

const validateVariant = createOptionsValidator("check", { variant: nameOrDocumentSchema }, [
  "variant",
]);

const validateOptions = createOptionsValidator("options", {
  property: {
    type: ["array", "object"],
    minItems: 1,
    description: "a name, a property, or an array of one or more of them",
  },
  from: nameOrDocumentSchema,
  ...pick(checkOptionSchemas, flagNames),
  signal: { type: "object", required: ["aborted"], description: "an AbortSignal" },
});

/**
 * Rejects a setting such as `partitions` that is passed as an option, and says how to write it with
 * `set`. The schema would only call it unknown.
 */
function rejectSettingsAsOptions(options: unknown): void {
  for (const [name, value] of Object.entries(isPlainObject(options) ? options : {})) {
    const isSetting = settingNames.includes(name) || name === "preVote";
    if (isSetting && !flagNames.some((flag) => flag === name))
      throw new UsageError(`options: unknown field "${name}"; write set: "${name}=${value}".`);
  }
}

/**
 * Plans and runs a check without worker threads.
 *
 * @throws UsageError like {@link check}.
 */
export async function checkOnThisThread(
  variant: ModelConfig["variant"],
  options: CheckRequestOptions,
  signal?: CheckOptions["signal"],
  from?: CheckOptions["from"],
): Promise<Row> {
  const resolved = toVariant(variant);
  const checked = from === undefined ? resolved : buildRollout(toVariant(from), resolved);
  const request = createCheckRequest(checked, options);
  const execute = createLocalExecutor(
    { deadlineMs: computeDeadlineMs(options), signal },
    request.customProperties,
  );
  const row = await retryWithShortestTimeout(await runCheck(planCheck(request), execute), execute);
  const fatalError = findFatalError(row);
  if (fatalError !== undefined) throw fatalError;
  return row;
}

export function toCheckResult(row: Row): CheckResult {
  const summary = summarizeRow(row);
  const traces: Record<string, TraceWithEvents> = {};
  for (const { property, trace } of selectForEachProperty(row.results))
    if (trace) traces[property] = withEvents(trace);
  return {
    verdict: summary.verdict,
    summary,
    counterexample: summary.verdict === "fail" ? traces[summary.culprit!]! : null,
    traces,
    states: summary.states,
    results: listSearchResults(row),
  };
}
