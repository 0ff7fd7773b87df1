/**
 * Builds the Markov chain of a cluster's recovery to a stable leader. Time advances in tick rounds.
 * In each round, every member ticks once, in a random order. A state consists of an untimed state
 * (see timer-abstraction.ts) and the timers at the end of a round. Symmetric states are merged, and
 * rounds whose only effect is to advance the timers are skipped.
 */

import type { StateGraph } from "../../explore/graph.ts";
import {
  outOfBoundsStateId,
  applyAbstractTickToTimer,
  computeNextTickExpiryProbability,
  classifyTimerRegion,
  representativeTimerByRegion,
} from "./timer-abstraction.ts";
import type { UntimedStateSpace, TimerRegion, ElectionTimerState } from "./timer-abstraction.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";

/** The ID that represents all stable states. State 0 is an artificial initial state. */
export const mergedStableStatesId = 1;
/** The target of edges to unexplored states. */
const unexploredStateId = 2 ** 31 - 1;

/** A state graph in which each edge spans one or more tick rounds and has a probability. */
export interface TickRoundGraph {
  readonly graph: StateGraph;
  /** For each state, the number of tick rounds that each of its outgoing edges spans. */
  readonly lengths: readonly number[];
  /** The probability of each edge. */
  readonly probabilities: readonly number[];
}

/** The members' timers at the end of a round, with their probability. */
export interface ElectionTimersRoundOutcome {
  readonly timers: readonly ElectionTimerState[];
  readonly probability: number;
}

/**
 * Tests whether a cluster is stable, given its untimed state, each member's encoded timer (see
 * `TickTransitionTable.codeOf`), and the bit set of members that have ticked in this round.
 */
export type StableClusterPredicate = (
  untimed: number,
  codes: readonly number[],
  ticked: number,
) => boolean;

/** A probability distribution over states. */
type StateDistribution = Map<number, number>;

function addProbability(distribution: StateDistribution, state: number, probability: number): void {
  distribution.set(state, (distribution.get(state) ?? 0) + probability);
}

/**
 * Builds a `TickRoundGraph` incrementally. In each round, every order of the members is equally
 * likely.
 */
export class RandomTickOrderExplorer {
  readonly #abstraction: UntimedStateSpace;
  readonly #table: TickTransitionTable;
  readonly #isStable: StableClusterPredicate;
  /** The indexes of the running members. `#allRunning` is the same set as a bit mask. */
  readonly #running: readonly number[];
  readonly #allRunning: number;
  readonly #codes: number[] = [];
  /**
   * The distribution over packed states, for each set of members that have ticked in this round.
   */
  readonly #partialRounds: readonly StateDistribution[];
  readonly #stateIds = new Map<number, number>();
  readonly #states: number[] = [-1, -1];
  readonly #starts: number[] = [0];
  readonly #targets: number[] = [];
  readonly #lengths: number[] = [];
  readonly #probabilities: number[] = [];

  constructor(
    abstraction: UntimedStateSpace,
    tickTable: TickTransitionTable,
    isStable: StableClusterPredicate,
    processIndexes: readonly number[],
  ) {
    this.#abstraction = abstraction;
    this.#table = tickTable;
    this.#isStable = isStable;
    this.#running = processIndexes;
    this.#allRunning = processIndexes.reduce((bits, processIndex) => bits | (1 << processIndex), 0);
    this.#partialRounds = Array.from(
      { length: this.#allRunning + 1 },
      () => new Map<number, number>(),
    );
  }

  get rounds(): TickRoundGraph {
    const starts = Int32Array.from(this.#starts);
    const targets = Int32Array.from(this.#targets);
    const edgeLabels = new Uint8Array(targets.length);
    const graph = { states: this.#lengths.length, starts, targets, edgeLabels };
    return { graph, lengths: this.#lengths, probabilities: this.#probabilities };
  }

  get isComplete(): boolean {
    return this.#lengths.length === this.#states.length;
  }

  /**
   * Adds the artificial initial state and the state that represents all stable states. The edges of
   * the initial state lead to `untimed` combined with each set of timers in `starts`.
   */
  initialize(untimed: number, starts: readonly ElectionTimersRoundOutcome[]): void {
    const successors: StateDistribution = new Map();
    for (const { timers, probability } of starts) {
      addProbability(
        successors,
        this.#internState(untimed, timers.map(this.#table.codeOf)),
        probability,
      );
    }
    this.#append(successors, 0);
    this.#append(new Map(), 0);
  }

  /** Explores until `count` states are known or the graph is complete. */
  expand(count: number): void {
    while (!this.isComplete && this.#states.length < count) this.#expandNext();
  }

  #append(successors: StateDistribution, length: number): void {
    for (const [to, probability] of successors) {
      this.#targets.push(to);
      this.#probabilities.push(probability);
    }
    this.#starts.push(this.#targets.length);
    this.#lengths.push(length);
  }

  /** Expands the next state, skipping rounds whose only effect is to advance the timers. */
  #expandNext(): void {
    const { unpack, pack, idleTicks, afterIdle } = this.#table;
    const codes = this.#codes;
    const untimed = unpack(this.#states[this.#lengths.length]!, codes);
    const idle = Math.min(
      ...this.#running.map((processIndex) =>
        idleTicks(untimed, processIndex, codes[processIndex]!),
      ),
    );
    for (const processIndex of this.#running) {
      for (let tick = 0; tick < idle; tick += 1)
        codes[processIndex] = afterIdle(codes[processIndex]!);
    }
    const successors: StateDistribution = new Map();
    this.#partialRounds[0]?.set(pack(untimed, codes), 1);
    for (const [ticked, distribution] of this.#partialRounds.entries()) {
      for (const [packed, probability] of distribution) {
        if (ticked === this.#allRunning) {
          addProbability(successors, this.#internState(unpack(packed, codes), codes), probability);
        } else this.#tick(packed, ticked, probability, successors);
      }
      distribution.clear();
    }
    this.#append(successors, idle + 1);
  }

  /**
   * Extends a partial round by one tick. Each member that has not yet ticked in this round is
   * equally likely to tick next. Stable and unexplored outcomes are added to `successors`, because
   * the rest of the round cannot change them.
   */
  #tick(packed: number, ticked: number, probability: number, successors: StateDistribution): void {
    const { unpack, pack, idleTicks, afterIdle, forEachOutcome } = this.#table;
    const codes = this.#codes;
    const untimed = unpack(packed, codes);
    const waiting = this.#running.filter((processIndex) => (ticked & (1 << processIndex)) === 0);
    if (
      waiting.every((processIndex) => idleTicks(untimed, processIndex, codes[processIndex]!) > 0)
    ) {
      for (const processIndex of waiting) codes[processIndex] = afterIdle(codes[processIndex]!);
      addProbability(this.#partialRounds[this.#allRunning]!, pack(untimed, codes), probability);
      return;
    }
    for (const processIndex of waiting) {
      const after = ticked | (1 << processIndex);
      const inRound = after === this.#allRunning ? 0 : after;
      forEachOutcome(untimed, codes, processIndex, (next, nextCodes, outcomeProbability) => {
        const weight = (probability * outcomeProbability) / waiting.length;
        if (next === outOfBoundsStateId) addProbability(successors, unexploredStateId, weight);
        else if (this.#isStable(next, nextCodes, inRound))
          addProbability(successors, mergedStableStatesId, weight);
        else addProbability(this.#partialRounds[after]!, pack(next, nextCodes), weight);
      });
    }
  }

  /** Returns the ID of a state at the end of a round. Symmetric states have the same ID. */
  #internState(untimed: number, codes: readonly number[]): number {
    if (this.#isStable(untimed, codes, 0)) return mergedStableStatesId;
    const { pack } = this.#table;
    let canonical = pack(untimed, codes);
    const permutedCodes: number[] = [];
    for (const { processIndexes, untimedIdOf } of this.#abstraction.symmetries) {
      for (const [processIndex, to] of processIndexes.entries())
        permutedCodes[to] = codes[processIndex]!;
      canonical = Math.min(canonical, pack(untimedIdOf(untimed), permutedCodes));
    }
    const existingId = this.#stateIds.get(canonical);
    if (existingId !== undefined) return existingId;
    this.#stateIds.set(canonical, this.#states.length);
    return this.#states.push(canonical) - 1;
  }
}

/** Encodes timers and states as numbers, and caches the effect of each tick on them. */
interface TickTransitionTable {
  readonly codeOf: (timer: ElectionTimerState) => number;
  readonly timerAt: (code: number) => ElectionTimerState;
  /** Packs an untimed state and each member's timer code into one number. */
  readonly pack: (untimed: number, codes: readonly number[]) => number;
  /** Reverses `pack`: writes the timer codes to `codes` and returns the untimed state. */
  readonly unpack: (packed: number, codes: number[]) => number;
  /**
   * Returns how many of a member's next ticks are idle, meaning that they only advance its timer.
   */
  readonly idleTicks: (untimed: number, processIndex: number, code: number) => number;
  /** Returns the timer code after one idle tick. */
  readonly afterIdle: (code: number) => number;
  /** Visits each outcome of a member's tick and the deliveries that follow. */
  readonly forEachOutcome: (
    untimed: number,
    codes: readonly number[],
    processIndex: number,
    visit: OutcomeVisitor,
  ) => void;
}

/** Receives one outcome of a tick. The `codes` array is reused for the next outcome. */
type OutcomeVisitor = (untimed: number, codes: readonly number[], probability: number) => void;

interface EncodedTickOutcome {
  readonly untimed: number;
  readonly probability: number;
  /** For each member, maps its timer code before the tick to the code after it. */
  readonly after: readonly Int32Array[];
}

const regions = Object.keys(representativeTimerByRegion) as readonly TimerRegion[];
const expiringRegion = regions.indexOf("expiring");

/** Creates the {@link TickTransitionTable} for a cluster of `processCount` members. */
export function createTickTransitionTable(
  abstraction: UntimedStateSpace,
  processCount: number,
  { electionTick }: RaftRules,
): TickTransitionTable {
  const { timers, codeOf } = enumerateTimers(electionTick);
  const classifyTimers = (isTicking: boolean): readonly number[] =>
    timers.map((timer) => regions.indexOf(classifyTimerRegion(timer, electionTick, isTicking)));
  const [regionsAtRest, regionsWhenTicking] = [classifyTimers(false), classifyTimers(true)];
  const expiryProbabilities = timers.map((timer) =>
    computeNextTickExpiryProbability(timer, electionTick),
  );
  const idle = timers.map(({ elapsed, timeout }) => timeout - 1 - elapsed);
  const afterIdle = timers.map((timer, code) =>
    idle[code] === 0 ? -1 : codeOf({ ...timer, elapsed: timer.elapsed + 1 }),
  );
  const listOutcomes = createOutcomeCache(abstraction, processCount, electionTick, timers, codeOf);
  const next: number[] = [];
  return {
    ...createPacking(processCount, timers.length),
    codeOf,
    timerAt: (code) => timers[code]!,
    idleTicks: (untimed, processIndex, code) =>
      abstraction.isLeader(untimed, processIndex) ? 0 : idle[code]!,
    afterIdle: (code) => afterIdle[code]!,
    forEachOutcome: (untimed, codes, processIndex, visit) => {
      const code = codes[processIndex]!;
      const isLeader = abstraction.isLeader(untimed, processIndex);
      if (!isLeader && idle[code]! > 0) {
        for (let i = 0; i < processCount; i += 1) next[i] = codes[i]!;
        next[processIndex] = afterIdle[code]!;
        visit(untimed, next, 1);
        return;
      }
      const expiryProbability = isLeader ? 0 : expiryProbabilities[code]!;
      let otherRegionBits = 0;
      for (let i = 0; i < processCount; i += 1) {
        if (i !== processIndex) otherRegionBits |= regionsAtRest[codes[i]!]! << (2 * i);
      }
      for (let fires = 0; fires < 2; fires += 1) {
        const branchProbability = fires === 1 ? expiryProbability : 1 - expiryProbability;
        if (branchProbability === 0) continue;
        const ownRegion = fires === 1 ? expiringRegion : regionsWhenTicking[code]!;
        const regionBits = otherRegionBits | (ownRegion << (2 * processIndex));
        for (const outcome of listOutcomes(untimed, processIndex, regionBits)) {
          for (let i = 0; i < processCount; i += 1) {
            next[i] = outcome.after[i]![codes[i]!]!;
          }
          visit(outcome.untimed, next, outcome.probability * branchProbability);
        }
      }
    },
  };
}

const createPacking = (
  processCount: number,
  codeCount: number,
): Pick<TickTransitionTable, "pack" | "unpack"> => ({
  pack: (untimed, codes) => codes.reduce((packed, code) => packed * codeCount + code, untimed),
  unpack: (packed, codes) => {
    let rest = packed;
    for (let processIndex = processCount - 1; processIndex >= 0; processIndex -= 1) {
      const before = Math.floor(rest / codeCount);
      codes[processIndex] = rest - before * codeCount;
      rest = before;
    }
    return rest;
  },
});

/**
 * Assigns a code to every valid timer. A timer is valid if its timeout lies in [electionTick, 2 *
 * electionTick) and has not yet expired.
 */
function enumerateTimers(
  electionTick: number,
): Pick<TickTransitionTable, "codeOf"> & { readonly timers: readonly ElectionTimerState[] } {
  const timers: ElectionTimerState[] = [];
  const codes = new Map<number, number>();
  const keyOf = ({ elapsed, timeout, isOpen }: ElectionTimerState): number =>
    (timeout * 2 * electionTick + elapsed) * 2 + (isOpen ? 1 : 0);
  for (let timeout = electionTick; timeout < 2 * electionTick; timeout += 1) {
    for (let elapsed = 0; elapsed < timeout; elapsed += 1) {
      for (const isOpen of [false, true]) {
        codes.set(keyOf({ elapsed, timeout, isOpen }), timers.length);
        timers.push({ elapsed, timeout, isOpen });
      }
    }
  }
  return {
    timers,
    codeOf: (timer) => {
      const code = codes.get(keyOf(timer));
      if (code === undefined) throw new Error(`invalid election timer: ${JSON.stringify(timer)}`);
      return code;
    },
  };
}

/**
 * Returns a memoized function that lists the outcomes of a tick. `regionBits` holds each member's
 * {@link TimerRegion} in two bits.
 */
function createOutcomeCache(
  abstraction: UntimedStateSpace,
  processCount: number,
  electionTick: number,
  timers: readonly ElectionTimerState[],
  codeOf: TickTransitionTable["codeOf"],
): (untimed: number, processIndex: number, regionBits: number) => readonly EncodedTickOutcome[] {
  const codeMaps = new Map<string, Int32Array>();
  const codeMapFor = (after: ElectionTimerState, region: TimerRegion): Int32Array => {
    const key = `${after.elapsed} ${after.timeout} ${after.isOpen} ${region}`;
    const cached = codeMaps.get(key);
    if (cached !== undefined) return cached;
    const codeMap = Int32Array.from(timers, (before) => {
      // Timers outside the region give invalid results, which are never read.
      const { elapsed, timeout, isOpen } = applyAbstractTickToTimer(
        after,
        representativeTimerByRegion[region],
        before,
        electionTick,
      );
      const isValid = elapsed < timeout && timeout >= electionTick && timeout < 2 * electionTick;
      return isValid ? codeOf({ elapsed, timeout, isOpen }) : -1;
    });
    codeMaps.set(key, codeMap);
    return codeMap;
  };
  // IDs above this limit are treated as out of bounds, because the result of `pack` could exceed
  // 2^53, and distinct states could then be packed into the same number.
  const maxUntimedId = Math.floor(Number.MAX_SAFE_INTEGER / timers.length ** processCount) - 1;
  const outcomeCache = new Map<number, readonly EncodedTickOutcome[]>();
  return (untimed, processIndex, regionBits) => {
    const key = (untimed * processCount + processIndex) * 4 ** processCount + regionBits;
    const cached = outcomeCache.get(key);
    if (cached !== undefined) return cached;
    const memberRegions = Array.from(
      { length: processCount },
      (_, i) => regions[(regionBits >> (2 * i)) & 3]!,
    );
    const outcomes = abstraction
      .listTickOutcomes(untimed, processIndex, memberRegions)
      .map((outcome) => ({
        untimed: outcome.untimed > maxUntimedId ? outOfBoundsStateId : outcome.untimed,
        probability: outcome.probability,
        after: outcome.timers.map((after, i) => codeMapFor(after, memberRegions[i]!)),
      }));
    outcomeCache.set(key, outcomes);
    return outcomes;
  };
}
