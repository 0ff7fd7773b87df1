/**
 * Selects the results that a screen cites for a topic, which is a property or a group such as safety.
 *
 * A topic's `results` are all that the check has produced for it. Its `evidence` is the part worth
 * showing, best first (see plan/evidence.ts). A screen must state the method and the bounds of every
 * result that it cites, so a short screen cites even fewer.
 */

import type { Topic } from "#checker/plan/summary.ts";
import { wasSearched, type SearchedResult, type TaskResult } from "#checker/plan/task-result.ts";
import { describeSurvivedFaults, survivesFaults } from "./everyday-faults-text.ts";
import { describeResult } from "./result-text.ts";

/** A result, and the cell of the table that rests on it. The cell's row is `result.variant`. */
export interface Citation {
  readonly column: string;
  readonly result: SearchedResult;
}

export const cite = (topic: Topic, results: readonly SearchedResult[]): Citation[] =>
  results.map((result) => ({ column: nameColumn(topic), result }));

/** Returns the title of a topic, with "Safety (12 invariants)" shortened to "Safety". */
export const nameColumn = ({ kind, title }: Topic): string =>
  kind === "safety" ? "Safety" : title;

export const hasEvidence = ({ evidence }: Topic): boolean => evidence.length > 0;

/** Returns the results that a screen shows one by one. Everyday faults that pass are only counted. */
export const selectShown = (topic: Topic): readonly SearchedResult[] =>
  survivesFaults(topic) ? [] : topic.evidence;

/** Returns all results on which the verdict of a topic rests. */
export function selectShownOrCounted(topic: Topic): readonly TaskResult[] {
  if (!survivesFaults(topic)) return topic.evidence;

  // "none found" claims nothing, so it has no star that a footnote could explain.
  return describeSurvivedFaults(topic).verdict === "holds" ? topic.results : [];
}

/**
 * Chooses a single result to stand for a topic that has evidence. That is usually the best result.
 *
 * The exception is a proof "from any state" that agrees with the search of the scenario. The other topics
 * already cite that search, so citing it again spares the screen a second set of bounds.
 */
export function chooseMainEvidence({ evidence, results }: Topic): SearchedResult {
  const best = evidence[0]!;
  if (best.task.kind !== "anyState") return best;

  const ofScenario = results.filter(wasSearched).filter(isOfScenarioAsAsked);
  return ofScenario.find((result) => haveSameAnswer(result, best)) ?? best;
}

/** Tests whether a result is from a scenario with all the delays and faults that the options ask for. */
export const isOfScenarioAsAsked = ({ task }: SearchedResult): boolean =>
  task.kind === "scenario" && task.without === undefined;

const haveSameAnswer = (a: TaskResult, b: TaskResult): boolean =>
  a.property === b.property &&
  a.status.kind === b.status.kind &&
  describeResult(a) === describeResult(b);
