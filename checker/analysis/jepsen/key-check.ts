/**
 * Checks the operations on one key, and explains the first operation that cannot be linearized.
 *
 * What makes this hard are *indeterminate* operations, such as a write that timed out: it may take effect at
 * any later time, or never. No single strategy is fast for all of them, so three searches take turns.
 *
 * - Two *exact* searches differ in how readily they spend an indeterminate operation. The first to
 *   finish decides.
 * - A *relaxed* search lets an indeterminate operation take effect repeatedly. It has far fewer states, and
 *   accepts more histories. If even this search cannot place the 70th operation, the history is not
 *   linearizable, and the exact searches need only look for an earlier violation among the first 69.
 */

import type { ClientOperation, LinearizabilityViolation } from "./schema.ts";
import { hasResult, type KeyHistory } from "./key-history.ts";
import { PossibleStatesSearch } from "./possible-states.ts";
import { LinearizationSearch, type Effort } from "./search.ts";

export type KeyOutcome = LinearizabilityViolation | "linearizable" | "unknown";

/**
 * The backtrack distances of the exact searches (see search.ts). If indeterminate operations are plentiful,
 * spending them freely is fastest. If they are scarce, one that is spent needlessly may be missed
 * much later, when backtracking is expensive.
 */
const backtrackDistances = [0, 16];

/** The search for the possible values is cut short only after at least this many states. */
const minExplanationStates = 10_000;

/** Checks the operations on one key, and yields after each turn. */
export function* checkKey(history: KeyHistory, effort: Effort): Generator<void, KeyOutcome> {
  const { completed, groups } = history;
  const hasIndeterminate = groups.length > 0;
  const exactSearches = (hasIndeterminate ? backtrackDistances : [0]).map(
    (backtrackDistance) => new LinearizationSearch(history, effort, { backtrackDistance }),
  );
  const relaxed = new LinearizationSearch(history, effort, {
    backtrackDistance: 0,
    reusesIndeterminate: true,
  });
  const turnStates = 100 + 2 * completed.length;

  // The number of operations to place. If the relaxed search lowers it, `completed[goal]` is impossible.
  let goal = completed.length;
  for (;;) {
    const finished = exactSearches.find((search) => search.run(goal, turnStates));
    if (finished?.frontier === completed.length) return "linearizable";
    if (finished !== undefined) return explainViolation(history, finished, effort);
    if (effort.stopReason !== null) break;
    // The relaxed search takes long only where it is needed, so it gets the longest turn.
    if (hasIndeterminate && relaxed.run(goal, 8 * turnStates)) goal = relaxed.frontier;
    yield;
  }

  // A limit has stopped the exact searches. A violation that the relaxed search has found still stands.
  const operation = completed[goal];
  if (operation === undefined) return "unknown";
  const involved = selectInvolvedOperations(history, operation, []);
  return { operation, possibleValues: [], complete: false, involved };
}

/** Describes the operation at which a search got stuck, with the values that it could have seen. */
function explainViolation(
  history: KeyHistory,
  stuck: LinearizationSearch,
  effort: Effort,
): LinearizabilityViolation {
  const operation = history.completed[stuck.frontier]!;
  const search = new PossibleStatesSearch(history, effort, stuck.options, operation);
  const complete = search.run(stuck.frontier + 1, minExplanationStates + 2 * stuck.states);
  const { writers } = search;
  return {
    operation,
    possibleValues: [...writers.keys()].sort(compareNaturally),
    complete,
    involved: selectInvolvedOperations(history, operation, [...writers.values()]),
  };
}

const compareNaturally = (a: string, b: string): number =>
  a.localeCompare(b, "en", { numeric: true });

const maxListedOperations = 8;

/**
 * Selects the operations that explain why `impossible` cannot be placed: the last one that completed
 * before it began, those concurrent with it, and the last writer of each value in question.
 */
function selectInvolvedOperations(
  { operations, completed }: KeyHistory,
  impossible: ClientOperation,
  writers: readonly (ClientOperation | null)[],
): ClientOperation[] {
  const started = operations.filter(({ invokedAt }) => invokedAt < impossible.completedAt!);
  const concurrent = started.filter(
    (other) => hasResult(other) && other.completedAt! > impossible.invokedAt,
  );
  const sources = started.filter((other) => other !== impossible && isSourceOf(other, impossible));
  const involved = new Set([
    impossible,
    completed.findLast(({ completedAt }) => completedAt! < impossible.invokedAt),
    ...concurrent.slice(-maxListedOperations),
    ...writers.slice(0, maxListedOperations),
    sources.findLast(({ outcome }) => outcome === "ok" || outcome === "info") ?? sources.at(-1),
  ]);
  return started.filter((operation) => involved.has(operation));
}

/** Tests whether an update could have been the last to write what `reader` expects. */
function isSourceOf({ f, written, version }: ClientOperation, reader: ClientOperation): boolean {
  if (written === null || reader.expected === null) return false;
  // Both are quoted strings, so the opening quote of the appended one is dropped.
  if (f === "append") return reader.expected.endsWith(written.slice(1));
  return written === reader.expected && (version ?? 0) <= (reader.version ?? Infinity);
}
