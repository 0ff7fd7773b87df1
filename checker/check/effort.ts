/**
 * Implements `--effort`. A random search is repeated with other seeds, each time as a question of its
 * own. So the repetitions can run on any number of threads, with the same result.
 */

import { range, sumBy } from "es-toolkit";

import type { Question } from "../methods/method.ts";
import type { MethodRun } from "./answer.ts";

/** Separates the seeds of the repetitions, so that checks with nearby seeds share none. */
const seedStride = 1_000_003;

/** Repeats a random search. The sample of a proof or a simulation is enlarged instead. */
export function multiplySamples(question: Question, effort = 1): Question[] {
  const { scope } = question;
  if (scope.kind === "scenario" || scope.kind === "anyState") return [question];
  if (scope.kind !== "sample")
    return [{ ...question, scope: { ...scope, effort: effort * scope.effort } }];
  return range(effort).map((i) => ({
    ...question,
    scope: { ...scope, seed: (scope.seed + i * seedStride) % 2 ** 31 },
    ...(i > 0 && { unlessFailed: true }),
  }));
}

/** Gives the first question of each sample one run for all its repetitions, and the others none. */
export const mergeSamples = (
  questions: readonly Question[],
  answers: readonly (readonly MethodRun[])[],
): (readonly MethodRun[])[] =>
  answers.map((runs, i) => {
    const { scope, scopeName } = questions[i]!;
    if (scope.kind !== "sample" || runs.length === 0) return runs;
    if (questions[i - 1]?.scopeName === scopeName) return [];
    return [mergeRuns(answers.filter((_, j) => questions[j]!.scopeName === scopeName).flat())];
  });

/** Adds up the sizes and the coverage, and keeps the findings of the run that has most to report. */
function mergeRuns(runs: readonly MethodRun[]): MethodRun {
  if (runs.length === 1) return runs[0]!;
  const main =
    runs.find(({ findings }) => findings.some(({ violation }) => violation !== null)) ??
    runs.find(({ searches }) => searches.some(({ stopReason }) => stopReason !== null)) ??
    runs.find(({ findings }) => findings.some(({ notes }) => notes?.length)) ??
    runs[0]!;
  const searches = runs.flatMap((run) => run.searches);
  const total = { ...searches[0]!, stopReason: main.searches[0]!.stopReason };
  for (const count of ["states", "executions", "differingSteps"] as const)
    if (count in total) total[count] = sumBy(searches, (search) => search[count] ?? 0);
  const records = runs.flatMap(({ coverage }) => coverage ?? []);
  const statements = records.reduce((union, record) => union | record.statements, 0n);
  const coverage = { statements, differs: records.some(({ differs }) => differs) };
  return { ...main, searches: [total], coverage: records.length > 0 ? coverage : null };
}
