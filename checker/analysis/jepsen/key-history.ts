/**
 * Indexes the operations on one key, so that a search can tell quickly which of them may come next.
 *
 *     A  |-----|
 *     B     |--------|
 *     C           |-----|
 *
 * A completes first, so a linearization must begin with an operation that was invoked before then: A or B.
 * We call those two pending, and A the frontier. Once A is placed, the frontier moves to B, and C becomes
 * pending too.
 */

import { groupBy } from "es-toolkit";

import type { ClientOperation } from "./schema.ts";
import type { DataType, SearchHints } from "./data-types.ts";

export interface KeyHistory {
  readonly initialState: string;
  readonly step: DataType["step"];
  readonly hints: SearchHints;
  readonly operations: readonly ClientOperation[];
  /** The operations with a result, in the order of their invocations. */
  readonly invoked: readonly ClientOperation[];
  /** The same operations, in the order of their completions. */
  readonly completed: readonly ClientOperation[];
  /** The indeterminate (`:info`) updates, in the order of each group's first invocation. */
  readonly groups: readonly IndeterminateGroup[];
}

/** Indeterminate updates with equal arguments, in the order of their invocations. */
export interface IndeterminateGroup {
  readonly members: readonly ClientOperation[];
  /** In a set of indeterminate updates, the members have consecutive bits from this one on. */
  readonly firstBit: bigint;
}

/** Tests whether every linearization must include an operation. */
export const hasResult = ({ outcome }: ClientOperation): boolean =>
  outcome === "ok" || outcome === "mismatch";

export const compareCompletions = (a: ClientOperation, b: ClientOperation): number =>
  a.completedAt! - b.completedAt!;

/** @param operations - Those of one key, in the order of their invocations. */
export function indexOperations(
  operations: readonly ClientOperation[],
  { step, createHints }: DataType,
  initialState: string,
): KeyHistory {
  const invoked = operations.filter(hasResult);
  return {
    initialState,
    step,
    hints: createHints?.(operations) ?? {},
    operations,
    invoked,
    completed: invoked.toSorted(compareCompletions),
    groups: groupIndeterminateUpdates(operations),
  };
}

function groupIndeterminateUpdates(operations: readonly ClientOperation[]): IndeterminateGroup[] {
  const updates = operations.filter(
    ({ outcome, written }) => outcome === "info" && written !== null,
  );
  const byArguments = groupBy(updates, ({ f, version, expected, written }) =>
    [f, version, expected, written].join("\n"),
  );

  const groups: IndeterminateGroup[] = [];
  let firstBit = 0n;
  for (const members of Object.values(byArguments)) {
    groups.push({ members, firstBit });
    firstBit += BigInt(members.length);
  }
  return groups;
}

/** The operations with a result that a linearization has not yet placed. */
export interface Remainder {
  /** The index in `completed` of the first of them. */
  readonly frontier: number;
  /** The number of operations in `invoked` that begin before that operation completes. */
  readonly started: number;
  /** Those that have started and are not placed, in the order of their completions. */
  readonly pending: readonly ClientOperation[];
}

/** Returns the remainder of an empty linearization. */
export const startRemainder = (history: KeyHistory): Remainder =>
  advanceFrontier(history, 0, 0, []);

/** Returns what remains once a pending operation has been placed. */
export function removePending(
  history: KeyHistory,
  { frontier, started, pending }: Remainder,
  placed: ClientOperation,
): Remainder {
  const others = pending.toSpliced(pending.indexOf(placed), 1);
  return advanceFrontier(history, frontier, started, others);
}

/** Moves the frontier past the placed operations, and adds those that may now be placed to `pending`. */
function advanceFrontier(
  { invoked, completed }: KeyHistory,
  frontier: number,
  started: number,
  pending: ClientOperation[],
): Remainder {
  for (; frontier < completed.length; frontier += 1) {
    const first = completed[frontier]!;
    while (started < invoked.length && invoked[started]!.invokedAt < first.completedAt!) {
      insertByCompletion(pending, invoked[started]!);
      started += 1;
    }
    if (pending[0] === first) break;
  }
  return { frontier, started, pending };
}

function insertByCompletion(sorted: ClientOperation[], operation: ClientOperation): void {
  let position = sorted.length;
  for (; position > 0 && compareCompletions(sorted[position - 1]!, operation) > 0; position -= 1)
    sorted[position] = sorted[position - 1]!;
  sorted[position] = operation;
}
