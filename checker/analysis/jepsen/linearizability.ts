/**
 * Decides whether a history is linearizable (Herlihy and Wing 1990): whether each operation can have taken
 * effect at one moment between its invocation and its completion. For example, a read must not return 1
 * if it began after 1 was overwritten.
 *
 * Linearizability is local, so each key is checked on its own (key-check.ts). All keys start with the
 * same value.
 */

import type { LinearizabilityResult, LinearizabilityViolation } from "./schema.ts";
import type { ClientHistory } from "./client-history.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import { dataTypes } from "./data-types.ts";
import { checkKey, type KeyOutcome } from "./key-check.ts";
import { compareCompletions, hasResult, indexOperations, type KeyHistory } from "./key-history.ts";
import type { Effort } from "./search.ts";

/** Checks every key of a history. The limits apply to all keys together. */
export function checkLinearizability(
  history: ClientHistory,
  limits: Limits,
): LinearizabilityResult {
  const effort: Effort = { limits, states: 0, stopReason: null };
  const result = checkKeys(history, effort);

  // The user may have given the wrong initial value, so we test whether another explains everything.
  const guess = guessInitialValue(history, result.violations);
  if (guess === null) return result;
  const { verdict } = checkKeys({ ...history, initialValue: guess }, effort);
  return verdict === "linearizable" ? { ...result, linearizableFrom: guess } : result;
}

/** Returns what the first impossible operation saw, if each such operation could have seen the initial value. */
function guessInitialValue(
  { dataType, initialValue }: ClientHistory,
  violations: readonly LinearizabilityViolation[],
): string | null {
  const initialState = dataTypes[dataType].createState(initialValue);
  if (!violations.every(({ possibleValues }) => possibleValues.includes(initialState))) return null;
  const seen = violations[0]?.operation.expected ?? null;
  return seen === initialValue ? null : seen;
}

function checkKeys(history: ClientHistory, effort: Effort): LinearizabilityResult {
  const { file, dataType, initialValue, operations, nemesis } = history;
  const type = dataTypes[dataType];
  const initialState = type.createState(initialValue);
  const byKey = Map.groupBy(operations, ({ key }) => key);
  const keyHistories = [...byKey.values()].map((ofKey) =>
    indexOperations(ofKey, type, initialState),
  );

  const outcomes = checkInTurns(keyHistories, effort);
  const violations = outcomes
    .filter((outcome) => typeof outcome !== "string")
    .sort((a, b) => compareCompletions(a.operation, b.operation));
  const undecidedKeys = outcomes.filter((outcome) => outcome === "unknown").length;
  const verdictWithoutViolation =
    undecidedKeys > 0 || !operations.some(hasResult) ? "unknown" : "linearizable";

  const notes = [...history.notes];
  if (violations.some(({ operation }) => operation.expected === "nil"))
    notes.push("a successful read of nil is checked like any other");
  if (violations.some(({ possibleValues }) => possibleValues.includes(initialState)))
    notes.push(`each key starts as ${initialValue}; --initial-value sets another value`);

  const counts = { ok: 0, fail: 0, info: 0 };
  for (const { outcome } of operations) counts[outcome === "mismatch" ? "fail" : outcome] += 1;
  return {
    file,
    dataType,
    verdict: violations.length > 0 ? "not-linearizable" : verdictWithoutViolation,
    operations: counts,
    nemesisEvents: nemesis.length,
    keys: byKey.size,
    violations,
    undecidedKeys,
    // Only `checkModel` ends a search at a violation.
    stopReason: effort.stopReason === "ended" ? "interrupted" : effort.stopReason,
    ...(effort.stopReason === "memory" && { fullMemory: effort.limits.fullMemory ?? "table" }),
    states: effort.states,
    notes,
  };
}

/** The keys take turns, so that a hard key cannot use up the limits and hide a violation on an easy key. */
function checkInTurns(histories: readonly KeyHistory[], effort: Effort): KeyOutcome[] {
  const outcomes: KeyOutcome[] = [];
  const unfinished = new Set(histories.map((history) => checkKey(history, effort)));
  while (unfinished.size > 0) {
    for (const check of unfinished) {
      const turn = check.next();
      if (turn.done !== true) continue;
      outcomes.push(turn.value);
      unfinished.delete(check);
    }
  }
  return outcomes;
}
