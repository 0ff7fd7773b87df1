/**
 * Searches for a linearization of the operations on one key, with the algorithm of Wing and Gong
 * (1993) and the memoization of Lowe (2017).
 *
 * The search is depth-first. It extends a linearization with any operation that was invoked before
 * the earliest completion of those that remain, and never visits a configuration twice.
 *
 * An indeterminate (`:info`) operation stays concurrent with everything after its invocation, so
 * each one could double the search. Four rules prune it for every data type, and none loses a
 * linearization:
 *
 * 1. A pending read of the current state is placed at once. It changes nothing, so any linearization
 *    of the rest remains valid if the read moves to its front.
 * 2. No operation follows an indeterminate one if it reaches the same state without it.
 * 3. Of indeterminate operations with equal arguments, the earliest is placed first. Once invoked,
 *    they are interchangeable.
 * 4. A configuration is skipped if an equal one was visited that had placed only a subset of its
 *    indeterminate operations, and so had every choice that this one has.
 */

import { groupBy } from "es-toolkit";

import type { ClientOperation } from "#checker/reports/linearizability.ts";
import type { Limits, SearchStopReason } from "#checker/core/explore/limits.ts";
import { isUpdate, type DataType, type Prospect, type SearchHints } from "./data-types.ts";

/** The limits that the searches of one history share, and the states that they have visited. */
export interface Effort {
  readonly limits: Limits;
  states: number;
  stopReason: SearchStopReason | null;
}

/** The operations on one key, indexed for the search. */
export interface KeyHistory {
  readonly initialState: string;
  readonly step: DataType["step"];
  readonly hints: SearchHints;
  readonly operations: readonly ClientOperation[];
  /** The operations with a result, in the order of their invocations. */
  readonly invoked: readonly ClientOperation[];
  /** The same operations, in the order of their completions. */
  readonly completed: readonly ClientOperation[];
  /** The indeterminate updates with equal arguments, and their first bit in `Configuration.used`. */
  readonly groups: readonly { members: readonly ClientOperation[]; firstBit: bigint }[];
}

/** Tests whether every linearization must include an operation. */
export const hasResult = ({ outcome }: ClientOperation): boolean =>
  outcome === "ok" || outcome === "mismatch";

export const compareCompletions = (a: ClientOperation, b: ClientOperation): number =>
  a.completedAt! - b.completedAt!;

export function indexOperations(
  operations: readonly ClientOperation[],
  { step, createHints }: DataType,
  initialState: string,
): KeyHistory {
  const updates = operations.filter(
    ({ outcome, written }) => outcome === "info" && written !== null,
  );
  const byArguments = groupBy(updates, (update) =>
    [update.f, update.version, update.expected, update.written].join("\n"),
  );
  let bits = 0;
  const groups = Object.values(byArguments).map((members) => {
    bits += members.length;
    return { members, firstBit: BigInt(bits - members.length) };
  });
  const invoked = operations.filter(hasResult);
  const completed = invoked.toSorted(compareCompletions);
  const hints = createHints?.(operations) ?? {};
  return { initialState, step, hints, operations, invoked, completed, groups };
}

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
  readonly state: string;
  /** The last update that was placed. */
  readonly writer: ClientOperation | null;
  /** The set of indeterminate operations that have been placed, and its size. */
  readonly used: bigint;
  readonly usedCount: number;
  /** The state before the last operation, if that was indeterminate. */
  readonly stateBefore: string | null;
  /** The configuration in which the probe was placed, if it has been. */
  readonly probed: Configuration | null;
}

interface SearchOptions {
  /** How many operations the search backtracks before it spends an indeterminate one. */
  readonly backtrackDistance: number;
  readonly reusesIndeterminate?: boolean;
  /** An operation to treat as a read of any state. The search then finds every such state. */
  readonly probe?: ClientOperation;
}

/** The number of entries at which a `Map` throws. */
const maxMapSize = 2 ** 24;
const maxProbedStates = 10;

type StateTest = (state: string) => boolean;
const assumeReadable = (): Prospect => "readable";

/** A search that can be continued. */
export class LinearizationSearch {
  /** The greatest number of the first operations in `completed` that a linearization has placed. */
  frontier = 0;
  states = 0;
  /** The states that the probe can read, each with an update that can precede it. */
  readonly writers = new Map<string, ClientOperation | null>();
  readonly #visited = new Map<string, bigint[]>();
  /** The extensions that remain to be tried for each visited configuration. */
  readonly #stack = new RankedStack<Iterator<Configuration>>();
  /** The last read that must precede the probe. */
  readonly #lastRead: ClientOperation | undefined;

  constructor(
    private readonly history: KeyHistory,
    private readonly effort: Effort,
    readonly options: SearchOptions,
  ) {
    const rest = advanceFrontier(history, 0, 0, []);
    const start = { writer: null, used: 0n, usedCount: 0, stateBefore: null, probed: null };
    this.#stack.push([{ rest, state: history.initialState, ...start }].values(), 0);
    const { probe } = options;
    this.#lastRead =
      probe &&
      history.completed.findLast(
        ({ written, completedAt }) => written === null && completedAt! < probe.invokedAt,
      );
  }

  /**
   * Searches until `frontier` reaches `goal`, or with a probe, until every way to do so is known.
   *
   * @returns Whether that happened or is impossible. False if a limit stopped the search.
   */
  run(goal: number, maxStates: number): boolean {
    const { effort, writers } = this;
    const { probe } = this.options;
    const lastState = this.states + maxStates;
    while (this.frontier < goal || probe !== undefined) {
      const extensions = this.#stack.peek();
      if (extensions === undefined) break;
      if (this.states >= lastState || writers.size >= maxProbedStates) return false;
      const next = extensions.next();
      if (next.done === true) {
        this.#stack.pop();
        continue;
      }
      const current = next.value;
      const { rest, probed } = current;
      this.frontier = Math.max(this.frontier, rest.frontier);
      if (probed !== null && writers.has(probed.state)) continue;
      if (probed !== null && rest.frontier >= goal) writers.set(probed.state, probed.writer);
      if (rest.frontier >= goal) continue;

      effort.stopReason ??= effort.limits.findStopReason(effort.states);
      if (this.states >= maxMapSize - 1) effort.stopReason ??= "memory";
      if (effort.stopReason !== null) return false;
      if (!this.#visit(current)) continue;
      effort.states += 1;
      this.states += 1;
    }
    return true;
  }

  /** Schedules the extensions of a configuration. Returns whether it was stored as a new one. */
  #visit(current: Configuration): boolean {
    const { rest, state, usedCount } = current;
    const { backtrackDistance } = this.options;
    const rank = rest.frontier - backtrackDistance * usedCount;
    const read = this.#findRead(current);
    if (read !== undefined) {
      this.#stack.push([this.#place(current, read, state)].values(), rank);
      return false;
    }
    const hints = this.#selectHints(current);
    const rate = hints.selectProspect?.(rest.pending) ?? assumeReadable;
    const prospect = rate(state);
    if (!this.#markVisited(current, prospect === "readable" ? state : "")) return false;
    const candidates = prospect === "doomed" ? rest.pending.slice(0, 1) : rest.pending;
    const isReadable = (next: string): boolean => rate(next) === "readable";
    const lastResort = rank - backtrackDistance;
    if (rate !== assumeReadable)
      this.#stack.push(
        this.#placePending(current, candidates, (next) => !isReadable(next)),
        lastResort,
      );
    if (prospect !== "doomed" && this.history.groups.length > 0)
      this.#stack.push(this.#placeIndeterminate(current, hints, isReadable), lastResort);
    this.#stack.push(this.#placePending(current, candidates, isReadable), rank);
    return true;
  }

  /** Hints know only the history's own reads, so they do not apply where the probe may read next. */
  #selectHints({ rest: { pending }, probed }: Configuration): SearchHints {
    if (this.options.probe === undefined || probed !== null) return this.history.hints;
    const read = this.#lastRead;
    const isReadAhead =
      read !== undefined && (read.invokedAt > pending[0]!.completedAt! || pending.includes(read));
    return isReadAhead ? this.history.hints : {};
  }

  #markVisited({ rest, used, probed }: Configuration, state: string): boolean {
    const invocations = rest.pending.map(({ invokedAt }) => invokedAt);
    const key = `${state}\n${probed?.state ?? ""}\n${invocations.join()}`;
    const usedSets = this.#visited.get(key) ?? [];
    if (usedSets.some((other) => other === used || (other & used) === other)) return false;
    this.#visited.set(key, [...usedSets.filter((other) => (other & used) !== used), used]);
    return true;
  }

  #findRead({ rest, state }: Configuration): ClientOperation | undefined {
    return rest.pending.find(
      (operation) =>
        !isUpdate(operation) &&
        operation !== this.options.probe &&
        this.history.step(state, operation) !== null,
    );
  }

  /** Returns the state after an update, or null if it is impossible or rule 2 skips it. */
  #step({ state, stateBefore }: Configuration, update: ClientOperation): string | null {
    const { step } = this.history;
    const next = step(state, update);
    return next !== null && stateBefore !== null && step(stateBefore, update) === next
      ? null
      : next;
  }

  #place(current: Configuration, operation: ClientOperation, state: string): Configuration {
    const { rest, used, usedCount } = current;
    const others = rest.pending.filter((other) => other !== operation);
    return {
      rest: advanceFrontier(this.history, rest.frontier, rest.started, others),
      state,
      writer: isUpdate(operation) ? operation : current.writer,
      used,
      usedCount,
      stateBefore: null,
      probed: operation === this.options.probe ? current : current.probed,
    };
  }

  /** Yields the ways to place one of `candidates` that lead to a selected state. */
  *#placePending(
    current: Configuration,
    candidates: readonly ClientOperation[],
    isSelected: StateTest,
  ) {
    for (const operation of candidates) {
      const state =
        operation === this.options.probe ? current.state : this.#step(current, operation);
      if (state !== null && isSelected(state)) yield this.#place(current, operation, state);
    }
  }

  /** Yields the ways to place an indeterminate operation, those that enable a pending one first. */
  *#placeIndeterminate(current: Configuration, hints: SearchHints, isReadable: StateTest) {
    const { rest, used, usedCount, probed } = current;
    const { groups, step } = this.history;
    const isSpent = this.options.reusesIndeterminate !== true;
    const isUseful = hints.selectUseful?.(rest.pending) ?? isReadable;
    const blocked = rest.pending.filter((operation) => step(current.state, operation) === null);
    const later: Configuration[] = [];
    for (const { members, firstBit } of groups) {
      if (members[0]!.invokedAt > rest.pending[0]!.completedAt!) break;
      const state = this.#step(current, members[0]!);
      if (state === null || state === current.state || !isUseful(state)) continue;
      // By rule 3, the placed operations of a group are its lowest bits.
      const bits = BigInt.asUintN(members.length, used >> firstBit);
      const placed = bits === 0n ? 0 : bits.toString(2).length;
      const writer = members[placed];
      if (writer === undefined || writer.invokedAt > rest.pending[0]!.completedAt!) continue;
      const next: Configuration = {
        rest,
        state,
        writer,
        used: isSpent ? used | (1n << (firstBit + BigInt(placed))) : used,
        usedCount: usedCount + 1,
        stateBefore: current.state,
        probed,
      };
      if (blocked.some((operation) => step(state, operation) !== null)) yield next;
      else later.push(next);
    }
    yield* later;
  }
}

/** A stack whose top is the last element of the highest rank. The order affects only the speed. */
class RankedStack<Element> {
  readonly #byRank = new Map<number, Element[]>();
  #topRank = 0;

  push(element: Element, rank: number): void {
    if (!this.#byRank.has(rank)) this.#byRank.set(rank, []);
    this.#byRank.get(rank)!.push(element);
    if (rank > this.#topRank || this.#byRank.size === 1) this.#topRank = rank;
  }

  peek(): Element | undefined {
    return this.#byRank.get(this.#topRank)?.at(-1);
  }

  pop(): void {
    const top = this.#byRank.get(this.#topRank)!;
    top.pop();
    if (top.length === 0) this.#byRank.delete(this.#topRank);
    while (this.#byRank.size > 0 && !this.#byRank.has(this.#topRank)) this.#topRank -= 1;
  }
}

/** Moves the frontier past the placed operations, and adds those that may now be placed. */
function advanceFrontier(
  { invoked, completed }: KeyHistory,
  frontier: number,
  started: number,
  pending: ClientOperation[],
): Remainder {
  const known = pending.length;
  for (; frontier < completed.length; frontier += 1) {
    const first = completed[frontier]!;
    for (; started < invoked.length && invoked[started]!.invokedAt < first.completedAt!; started++)
      pending.push(invoked[started]!);
    if (pending.includes(first)) break;
  }
  if (pending.length > known) pending.sort(compareCompletions);
  return { frontier, started, pending };
}
