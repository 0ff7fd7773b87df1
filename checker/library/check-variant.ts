/** The library's counterpart of `quorate check`. */

import { mapValues } from "es-toolkit";

import type { Trace } from "#traces/format/documents.ts";
import {
  searchLimitOptionSchemas,
  selectionSchemas,
  type ModelOptions,
  type SearchLimitOptions,
} from "#checker/check/options/schema.ts";
import { check as runPlan } from "#checker/plan/run-check.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { askForPicture, planQuestion } from "#checker/plan/comparison.ts";
import { summarizeRow } from "#checker/plan/json-summary.ts";
import type { RowSummary } from "#checker/reports/check-schema.ts";
import type { CheckResult as PlanResult } from "#checker/plan/results.ts";
import { rejectUnusedSkips } from "#checker/plan/skip.ts";
import { getDefaultMaxSeconds, startLimits } from "#checker/check/executors/default-limits.ts";
import type { UserProperty } from "#checker/core/properties/user-property.ts";
import { withEvents } from "#traces/render/counterexample.ts";
import { createArgumentReader, modelSchemas, toVariant, type ModelConfig } from "./arguments.ts";

/** Limits on a check, and a way to stop it. */
export interface SearchOptions extends SearchLimitOptions {
  /**
   * An `AbortSignal` that stops the search. When it is aborted, the promise resolves with the
   * results found so far.
   */
  readonly signal?: { readonly aborted: boolean };
}

/** The options of {@link check}. */
export interface CheckOptions extends SearchOptions {
  /** Whether to fold the scenario's states as a comparison does, for the result of `EventuallyStableLeader`. */
  readonly stateSpace?: boolean;
  /**
   * The properties to check: names from {@link properties}, the groups "safety" and "liveness", or
   * custom properties. Each gets an answer. Without them and without a scenario, this is the default
   * check of the variant, which ends at its first violation.
   */
  readonly properties?: readonly (string | UserProperty)[];
  /** Adds `ElectionRounds:n` to `properties`. */
  readonly maxRounds?: number;
  /** The names of the properties or groups to leave out, with those that presuppose them. */
  readonly skip?: readonly string[];
}

/** The result of {@link check}. */
export interface CheckResult extends PlanResult {
  /** One verdict for each property, as on the screen. `results` has those of every search. */
  readonly summary: RowSummary;
  /** The trace of the most important violation, or null unless the verdict is "fail". */
  readonly counterexample: Trace | null;
  /** The number of states that were searched exhaustively. */
  readonly states: number;
}

const checkSchemas = {
  ...modelSchemas,
  ...searchLimitOptionSchemas,
  ...selectionSchemas,
  stateSpace: { type: "boolean" },
  signal: { type: "object", required: ["aborted"], description: "an AbortSignal" },
};

const readCheckArguments = createArgumentReader<ModelConfig & CheckOptions>(checkSchemas);

/**
 * Explores every execution of a model within its bounds and evaluates properties, like `quorate
 * check`.
 *
 * @param config - A variant, or an object with the variant and any options.
 * @param options - Further options, which take precedence.
 * @returns The verdicts with their traces and bounds. A violation is a result, not an error.
 * @throws {@link UsageError} if an option is unknown, invalid or without effect, or a user property
 *   throws.
 * @example
 * ```ts
 * const { summary, counterexample } = await check("etcd-3.1.4", { maxRounds: 8 });
 * summary.properties["ElectionRounds:8"].verdict; // "violated"
 * counterexample.steps;
 * ```
 */
export async function check(
  config: ModelConfig["variant"] | (ModelConfig & CheckOptions),
  options: ModelOptions & CheckOptions = {},
): Promise<CheckResult> {
  const given = readCheckArguments(config, options);
  const { variant, signal, stateSpace, maxStates, maxSeconds: seconds, ...question } = given;

  let plan = planQuestion({ ...question, variant: toVariant(variant) });
  if (stateSpace) plan = askForPicture(plan);
  if (stateSpace && !plan.some(({ foldsStates }) => foldsStates))
    throw new UsageError(
      "check: stateSpace has no effect without the property EventuallyStableLeader.",
    );
  rejectUnusedSkips([plan], question.skip ?? []);

  const maxSeconds = seconds ?? getDefaultMaxSeconds(plan);
  const isInterrupted = (): boolean => signal?.aborted === true;
  const limits = startLimits({ ...given, maxSeconds }).with({ isInterrupted });
  const result = await runPlan(plan, limits);

  const summary = summarizeRow(result);
  const traces = mapValues(result.traces, withEvents);
  const counterexample = summary.verdict === "fail" ? (traces[summary.culprit!] ?? null) : null;
  const loops = result.loopTraces && { loopTraces: result.loopTraces.map(withEvents) };
  return { ...result, ...loops, summary, counterexample, states: summary.states, traces };
}
