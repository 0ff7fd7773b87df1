/**
 * Decides whether a history of register operations is linearizable (Herlihy and Wing 1990), with the
 * algorithm of Wing and Gong (1993) and the memoization of Lowe (2017). Linearizability is local, so
 * each key is checked on its own. All registers start with the same value.
 *
 * The search is depth-first. It extends a linearization with any operation that was invoked before
 * the earliest completion of those that remain, and never visits a configuration twice.
 *
 * An indeterminate (`:info`) operation stays concurrent with everything after its invocation, so
 * each one could double the search. Four rules prune it, and none loses a linearization:
 *
 * 1. A pending read of the current value is placed at once. It changes nothing, so any linearization
 *    of the rest remains valid if the read moves to its front.
 * 2. An indeterminate operation is placed only if the next operation observes its value. Otherwise
 *    the linearization remains valid without it.
 * 3. Of indeterminate operations with equal arguments, the earliest is placed first. Once invoked,
 *    they are interchangeable.
 * 4. A configuration is skipped if an equal one was visited that had placed only a subset of its
 *    indeterminate operations, and so had every choice that this one has.
 */

import type {
  ClientOperation,
  LinearizabilityResult,
  LinearizabilityViolation,
} from "../../traces/format/linearizability.ts";
import type { ClientHistory } from "../../traces/jepsen/client-history.ts";
import type { Budget, SearchStopReason } from "../explore/budget.ts";

/** The limits that the searches of one history share, and the states that they have visited. */
interface Effort {
  readonly budget: Budget;
  states: number;
  stopReason: SearchStopReason | null;
}

/**
 * Checks every key of a history. The limits apply to all keys together.
 *
 * @param initialValue - The value of each register before the first write, in EDN.
 */
export function checkLinearizability(
  { file, operations, nemesis, notes }: ClientHistory,
  budget: Budget,
  initialValue = "nil",
): LinearizabilityResult {
  const effort: Effort = { budget, states: 0, stopReason: null };
  const byKey = new Map<string | null, ClientOperation[]>();
  const counts = { ok: 0, fail: 0, info: 0 };
  for (const operation of operations) {
    counts[operation.outcome === "mismatch" ? "fail" : operation.outcome] += 1;
    if (!byKey.has(operation.key)) byKey.set(operation.key, []);
    byKey.get(operation.key)!.push(operation);
  }
  // A key that exhausts the budget must not hide a violation on an easier one.
  const outcomes = [...byKey.values()]
    .map((ofKey) => createRegister(ofKey, initialValue))
    .sort((a, b) => a.indeterminateCount - b.indeterminateCount)
    .map((register) => checkRegister(register, effort));
  const violations = outcomes
    .filter((outcome) => typeof outcome !== "string")
    .sort((a, b) => compareCompletions(a.operation, b.operation));
  const undecidedKeys = outcomes.filter((outcome) => outcome === "unknown").length;
  const verdictWithoutViolation = undecidedKeys > 0 ? "unknown" : "linearizable";
  const allNotes = [...notes];
  if (!operations.some(hasResult)) allNotes.push("no operation has a result to check");
  if (violations.some(({ operation }) => operation.expected === "nil"))
    allNotes.push("a successful read of nil is checked like any other");
  if (
    initialValue !== "nil" ||
    violations.some(({ possibleValues }) => possibleValues.includes("nil"))
  )
    allNotes.push(`a register starts as ${initialValue}; --initial-value sets another value`);
  return {
    file,
    verdict: violations.length > 0 ? "not-linearizable" : verdictWithoutViolation,
    operations: counts,
    nemesisEvents: nemesis.length,
    keys: byKey.size,
    violations,
    undecidedKeys,
    stopReason: effort.stopReason,
    states: effort.states,
    notes: allNotes,
  };
}

/** Tests whether every linearization must include an operation. */
const hasResult = ({ outcome }: ClientOperation): boolean =>
  outcome === "ok" || outcome === "mismatch";

/** Tests whether an operation changes nothing, and its result agrees with `value`. */
const isReadOf = ({ f, outcome, expected }: ClientOperation, value: string): boolean =>
  outcome === "mismatch" ? expected !== value : f === "read" && expected === value;

/** The operations on one key, indexed for the search. */
interface Register {
  readonly initialValue: string;
  readonly operations: readonly ClientOperation[];
  /** The operations with a result, in the order of their invocations. */
  readonly invoked: readonly ClientOperation[];
  /** The same operations, in the order of their completions. */
  readonly completed: readonly ClientOperation[];
  /** The indeterminate writes and compare-and-sets, by written and then by expected value. */
  readonly indeterminate: ReadonlyMap<string, ReadonlyMap<string | null, IndeterminateGroup>>;
  readonly indeterminateCount: number;
}

/** Indeterminate operations with equal arguments. */
interface IndeterminateGroup {
  readonly expected: string | null;
  readonly invocations: number[];
  /** The operations have consecutive bits in `Configuration.used`, starting at this one. */
  firstBit: bigint;
}

const compareCompletions = (a: ClientOperation, b: ClientOperation): number =>
  a.completedAt! - b.completedAt!;

function createRegister(operations: readonly ClientOperation[], initialValue: string): Register {
  const indeterminate = new Map<string, Map<string | null, IndeterminateGroup>>();
  for (const { outcome, expected, written, invokedAt } of operations) {
    if (outcome !== "info" || written === null || written === expected) continue;
    const groups = indeterminate.get(written) ?? new Map<string | null, IndeterminateGroup>();
    const group = groups.get(expected) ?? { expected, invocations: [], firstBit: 0n };
    group.invocations.push(invokedAt);
    indeterminate.set(written, groups.set(expected, group));
  }
  let indeterminateCount = 0;
  for (const group of [...indeterminate.values()].flatMap((groups) => [...groups.values()])) {
    group.firstBit = BigInt(indeterminateCount);
    indeterminateCount += group.invocations.length;
  }
  const invoked = operations.filter(hasResult);
  const completed = invoked.toSorted(compareCompletions);
  return { initialValue, operations, invoked, completed, indeterminate, indeterminateCount };
}

function checkRegister(
  register: Register,
  effort: Effort,
): LinearizabilityViolation | "linearizable" | "unknown" {
  const { completed, indeterminateCount } = register;
  const statesBefore = effort.states;
  let goal = completed.length;
  const firstAttempt = indeterminateCount > 0 ? 1000 + 2 * goal : Infinity;
  let { frontier, isStopped } = search(register, effort, { goal, maxStates: firstAttempt });
  if (isStopped) {
    // If indeterminate operations may take effect repeatedly, the search is small and accepts more.
    // An operation at which it fails is therefore impossible, and the exact search can stop there.
    const relaxed = search(register, effort, { goal, reusesIndeterminate: true });
    if (!relaxed.isStopped) goal = relaxed.frontier;
    if (frontier < goal) ({ frontier, isStopped } = search(register, effort, { goal }));
    else isStopped = false;
  }
  if (frontier === completed.length) return "linearizable";
  if (isStopped && goal === completed.length) return "unknown";

  const operation = completed[isStopped ? goal : frontier]!;
  const maxStates = minProbeStates + effort.states - statesBefore;
  const probed = isStopped
    ? { values: [], isStopped }
    : search(register, effort, { goal: frontier + 1, probe: operation, maxStates });
  return {
    operation,
    possibleValues: [...probed.values].sort((a, b) => a.localeCompare(b, "en", { numeric: true })),
    complete: !probed.isStopped,
    involved: selectInvolvedOperations(register, operation, [...probed.values]),
  };
}

/** The search for the possible values is cut short only after at least this many states. */
const minProbeStates = 200_000;

/** The operations with a result that a linearization has not yet placed. */
interface Remainder {
  /** The index in `completed` of the first of them. */
  readonly frontier: number;
  /** The number of operations in `invoked` that begin before that operation completes. */
  readonly started: number;
  /** Those of them that have not been placed, in the order of their completions. */
  readonly pending: readonly ClientOperation[];
}

/** A linearization of part of the history, reduced to what determines its extensions. */
interface Configuration {
  readonly rest: Remainder;
  readonly value: string;
  /** The set of indeterminate operations that have been placed, and its size. */
  readonly used: bigint;
  readonly usedCount: number;
  /** Whether the last operation placed was indeterminate, so that the next must observe it. */
  readonly mustObserve: boolean;
  /** The value that the probe has read, or null if it has not been placed. */
  readonly probed: string | null;
}

interface SearchOptions {
  /** The search succeeds when it has placed this many of the first operations in `completed`. */
  readonly goal: number;
  readonly reusesIndeterminate?: boolean;
  /** An operation to treat as a read of any value. The search then finds every such value. */
  readonly probe?: ClientOperation;
  readonly maxStates?: number;
}

/**
 * Searches for a linearization.
 *
 * @returns The greatest frontier reached, the values that the probe can read, and whether a limit
 *   stopped the search.
 */
function search(register: Register, effort: Effort, options: SearchOptions) {
  const { goal, probe, maxStates = Infinity } = options;
  const lastState = effort.states + maxStates;
  const values = new Set<string>();
  const visited = new Map<string, bigint[]>();
  const stack = new ConfigurationStack();
  const rest = advanceFrontier(register, 0, 0, []);
  stack.push({
    rest,
    value: register.initialValue,
    used: 0n,
    usedCount: 0,
    mustObserve: false,
    probed: null,
  });
  let frontier = 0;
  for (let current = stack.pop(); current !== undefined; current = stack.pop()) {
    const { rest, value, used, probed } = current;
    frontier = Math.max(frontier, rest.frontier);
    if (rest.frontier >= goal && probe === undefined) break;
    if (rest.frontier >= goal) values.add(probed!);
    if (probed !== null && values.has(probed)) continue;

    const key = [value, probed, ...rest.pending.map(({ invokedAt }) => invokedAt)].join("\n");
    const usedSets = visited.get(key) ?? [];
    if (usedSets.some((other) => other === used || (other & used) === other)) continue;
    if (effort.states >= lastState || !spendState(effort, rest.pending.length))
      return { frontier, values, isStopped: true };
    visited.set(key, usedSets.filter((other) => (other & used) !== used).concat(used));
    for (const next of listExtensions(register, current, options).reverse()) stack.push(next);
  }
  return { frontier, values, isStopped: false };
}

/**
 * How many operations the search backtracks before it spends an indeterminate one. One that is spent
 * needlessly may be missed much later, when backtracking is expensive.
 */
const backtrackDistance = 16;

/** A stack that returns the most advanced configuration first. The order affects only the speed. */
class ConfigurationStack {
  readonly #byRank = new Map<number, Configuration[]>();
  #topRank = 0;

  push(configuration: Configuration): void {
    const rank = configuration.rest.frontier - backtrackDistance * configuration.usedCount;
    if (!this.#byRank.has(rank)) this.#byRank.set(rank, []);
    this.#byRank.get(rank)!.push(configuration);
    if (rank > this.#topRank || this.#byRank.size === 1) this.#topRank = rank;
  }

  pop(): Configuration | undefined {
    if (this.#byRank.size === 0) return undefined;
    while (!this.#byRank.has(this.#topRank)) this.#topRank -= 1;
    const top = this.#byRank.get(this.#topRank)!;
    if (top.length === 1) this.#byRank.delete(this.#topRank);
    return top.pop();
  }
}

/** The number of entries at which a `Map` throws. */
const maxMapSize = 2 ** 24;

/** The extensions of one configuration need memory that is quadratic in its pending operations. */
const maxPending = 4000;

/** Counts a state. Returns false instead if a limit has been reached. */
function spendState(effort: Effort, pending: number): boolean {
  const { budget, states } = effort;
  effort.stopReason ??= budget.findStopReason(states);
  if (states >= maxMapSize || pending > maxPending) effort.stopReason ??= "memory";
  if (effort.stopReason === null) effort.states += 1;
  return effort.stopReason === null;
}

/** Lists the ways to place one more operation, the most promising first. */
function listExtensions(
  register: Register,
  { rest, value, used, usedCount, mustObserve, probed }: Configuration,
  { probe, reusesIndeterminate = false }: SearchOptions,
): Configuration[] {
  const { frontier, started, pending } = rest;
  const place = (operation: ClientOperation, written: string): Configuration => {
    const others = pending.filter((other) => other !== operation);
    return {
      rest: advanceFrontier(register, frontier, started, others),
      value: written,
      used,
      usedCount,
      mustObserve: false,
      probed: operation === probe ? value : probed,
    };
  };
  const read = pending.find((operation) => operation !== probe && isReadOf(operation, value));
  if (read !== undefined) return [place(read, value)];

  const extensions: Configuration[] = [];
  const isEnabled = (expected: string | null): boolean =>
    expected === null ? !mustObserve : expected === value;
  /** The values that a pending operation could observe next. */
  const wanted = new Set<string>();
  for (const operation of pending) {
    const { expected, written, outcome } = operation;
    if (operation === probe) extensions.push(place(operation, value));
    if (operation === probe || outcome === "mismatch") {
      for (const any of register.indeterminate.keys()) wanted.add(any);
    } else if (isEnabled(expected)) extensions.push(place(operation, written!));
    else if (expected !== null) wanted.add(expected);
  }

  // The loop also visits the values that it adds, which follows chains of compare-and-sets.
  for (const target of wanted) {
    if (target === value) continue;
    for (const group of register.indeterminate.get(target)?.values() ?? []) {
      const { expected, invocations, firstBit } = group;
      // By rule 3, the placed operations of a group are its lowest bits.
      const bits = BigInt.asUintN(invocations.length, used >> firstBit);
      const placed = bits === 0n ? 0 : bits.toString(2).length;
      if ((invocations[placed] ?? Infinity) > pending[0]!.completedAt!) continue;
      if (isEnabled(expected)) {
        extensions.push({
          rest,
          value: target,
          used: reusesIndeterminate ? used : used | (1n << (firstBit + BigInt(placed))),
          usedCount: reusesIndeterminate ? usedCount : usedCount + 1,
          mustObserve: true,
          probed,
        });
      } else if (expected !== null) wanted.add(expected);
    }
  }
  return extensions;
}

/** Moves the frontier past the placed operations, and adds those that may now be placed. */
function advanceFrontier(
  { invoked, completed }: Register,
  frontier: number,
  started: number,
  pending: ClientOperation[],
): Remainder {
  for (; frontier < completed.length; frontier += 1) {
    const first = completed[frontier]!;
    for (; started < invoked.length && invoked[started]!.invokedAt < first.completedAt!; started++)
      pending.push(invoked[started]!);
    if (pending.includes(first)) break;
  }
  return { frontier, started, pending: pending.toSorted(compareCompletions) };
}

const maxListedOperations = 8;

/**
 * Selects the operations that explain why `impossible` cannot be placed: the last one that completed
 * before it began, those concurrent with it, and the last writer of each value in question.
 */
function selectInvolvedOperations(
  { operations, completed }: Register,
  impossible: ClientOperation,
  possibleValues: readonly string[],
): ClientOperation[] {
  const started = operations.filter(({ invokedAt }) => invokedAt < impossible.completedAt!);
  const concurrent = started.filter(
    (other) => hasResult(other) && other.completedAt! > impossible.invokedAt,
  );
  const involved = new Set([
    impossible,
    completed.findLast(({ completedAt }) => completedAt! < impossible.invokedAt),
    ...concurrent.slice(-maxListedOperations),
  ]);
  for (const value of [impossible.expected, ...possibleValues.slice(0, maxListedOperations)]) {
    const writers = started.filter((other) => other.written === value && other !== impossible);
    involved.add(
      writers.findLast(({ outcome }) => outcome === "ok" || outcome === "info") ?? writers.at(-1),
    );
  }
  return started.filter((operation) => involved.has(operation));
}
