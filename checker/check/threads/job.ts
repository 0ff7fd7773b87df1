/** Defines the serializable form of a check, which a worker thread or another machine can run. */

import type { SearchLimitOptions } from "../../../traces/format/options.ts";
import type { Question } from "../../methods/method.ts";
import { resolveProperties } from "../options/user-files.ts";
import { ensureVariantModuleLoaded } from "../../variants/load.ts";
import type { BudgetLimits } from "../../explore/budget.ts";

/**
 * The arguments of one call of `check`, with built-in properties given by name. A variant module is
 * identified by its hash, so a job never causes code to be loaded.
 */
export interface CheckJob {
  readonly questions: readonly (Omit<Question, "properties"> & {
    readonly properties: readonly string[];
  })[];
  /** A time limit counts from the start of the job. A deadline applies even if it starts late. */
  readonly limits: SearchLimitOptions | BudgetLimits;
}

export const createCheckJob = (
  questions: readonly Question[],
  limits: CheckJob["limits"],
): CheckJob => ({
  questions: questions.map((question) => ({
    ...question,
    properties: question.properties.map(({ name }) => name),
  })),
  limits,
});

/**
 * Returns the questions from which a job was created, and makes their variant module available on
 * this thread.
 *
 * @throws UsageError if the main thread has not loaded that module.
 */
export function restoreQuestions({ questions }: CheckJob): Question[] {
  return questions.map((question) => {
    ensureVariantModuleLoaded(question.setup.variant);
    return { ...question, properties: resolveProperties(question.properties) };
  });
}
