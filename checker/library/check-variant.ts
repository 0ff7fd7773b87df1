/** The library's counterpart of `quorate check`. */

import { runCheck } from "#checker/check/run-plan.ts";
import { computeDeadlineMs } from "#checker/check/executors/default-limits.ts";
import { createLocalExecutor } from "#checker/check/executors/this-thread.ts";
import { checkOptionSchemas, type CheckOptions } from "#checker/check/check-options.ts";
import { nameOrDocumentSchema, type SearchLimitOptions } from "#checker/options/schema.ts";
import { planCheck } from "#checker/check/plan.ts";
import { createQuestion } from "#checker/check/question.ts";
import { summarizeRow } from "#checker/check/report/json.ts";
import type { RowSummary } from "#checker/check/report/schema.ts";
import type { Row } from "#checker/check/result.ts";
import {
  findFatalError,
  selectForEachProperty,
  type Answer,
} from "#checker/check/decide-answer.ts";
import type { Trace } from "#traces/format/documents.ts";
import { withEvents } from "#traces/render/counterexample.ts";
import { createArgumentReader, toVariant, type ModelConfig, type WithText } from "./arguments.ts";

/** Limits on a check, and a way to stop it. */
export interface SearchOptions extends SearchLimitOptions {
  /** An `AbortSignal` that stops the search. The promise then resolves with the results found so far. */
  readonly signal?: { readonly aborted: boolean };
}

/** The result of {@link check}. */
export interface CheckResult extends Pick<Row, "results" | "besideBase"> {
  readonly verdict: Answer;
  /** One verdict for each property. `results` has those of every search. */
  readonly summary: RowSummary;
  /** The trace of the most important violation, or null unless the verdict is "fail". */
  readonly counterexample: Trace | null;
  /** The counterexample or the worst case of each property that has one. */
  readonly traces: Readonly<Record<string, Trace>>;
  /** The number of states that were searched exhaustively. */
  readonly states: number;
}

type CheckConfig = Pick<ModelConfig, "variant"> & CheckOptions & SearchOptions;

const readCheckArguments = createArgumentReader<CheckConfig>({
  variant: nameOrDocumentSchema,
  ...checkOptionSchemas,
  signal: { type: "object", required: ["aborted"], description: "an AbortSignal" },
});

/**
 * Checks one variant like `quorate check`, but on the caller's thread.
 *
 * @param config - A variant, or an object with the variant and any options.
 * @param options - Further options, which take precedence.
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
export async function check(
  config: ModelConfig["variant"] | WithText<CheckConfig>,
  options: WithText<CheckOptions & SearchOptions> = {},
): Promise<CheckResult> {
  const { variant, signal, ...given } = readCheckArguments(config, options);
  const question = createQuestion(toVariant(variant), given);
  const execute = createLocalExecutor(
    { deadlineMs: computeDeadlineMs(given), signal },
    question.customProperties,
  );
  const row = await runCheck(planCheck(question), execute);
  const fatalError = findFatalError(row);
  if (fatalError !== undefined) throw fatalError;

  const { results, besideBase } = row;
  const summary = summarizeRow(row);
  const traces: Record<string, Trace> = {};
  for (const { property, trace } of selectForEachProperty(results))
    if (trace) traces[property] = withEvents(trace);
  const counterexample = summary.verdict === "fail" ? traces[summary.culprit!]! : null;
  return {
    verdict: summary.verdict,
    summary,
    counterexample,
    traces,
    states: summary.states,
    results,
    besideBase,
  };
}
