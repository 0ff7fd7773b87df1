/**
 * Explores rounds with a random tick order until the cluster is stable. A state consists of a form
 * (see timer-abstraction.ts) and the timers at the end of a round. Symmetric states are merged, and
 * rounds in which timers only advance are skipped.
 */

import type { StateGraph } from "../../explore/graph.ts";
import {
  outOfBoundsStateId,
  concretizeTimer,
  computeNextTickExpiryProbability,
  classifyTimerRegion,
  timerRegionRepresentatives,
} from "./timer-abstraction.ts";
import type { TimerAbstraction, TimerRegion, ElectionTimer } from "./timer-abstraction.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";

/** The id that represents all stable states. State 0 is an artificial initial state. */
export const stableStateId = 1;
/** The target of edges to unexplored states. */
const unknown = 2 ** 31 - 1;

export interface TickRoundGraph {
  readonly graph: StateGraph;
  /** For each state, the number of rounds that its edges take. */
  readonly lengths: readonly number[];
  /** The probability of each edge. */
  readonly probabilities: readonly number[];
}

/** The members' timers at the end of a round, with their probability. */
export interface TimersWithProbability {
  readonly timers: readonly ElectionTimer[];
  readonly probability: number;
}

/** Tests for stability, given each member's timer code and a bit set of those that have ticked. */
export type StabilityPredicate = (
  form: number,
  codes: readonly number[],
  ticked: number,
) => boolean;

/** Maps states to probabilities. */
type Chances = Map<number, number>;

function add(chances: Chances | undefined, state: number, probability: number): void {
  chances?.set(state, (chances.get(state) ?? 0) + probability);
}

export class RandomTickOrderExplorer {
  readonly #forms: TimerAbstraction;
  readonly #turns: TickTransitionTable;
  readonly #isSettled: StabilityPredicate;
  /** The indexes of the running members. `#everyone` is the same as a bit set. */
  readonly #slots: readonly number[];
  readonly #everyone: number;
  readonly #codes: number[] = [];
  /**
   * The distribution over packed states, for each set of members that have ticked in this round.
   */
  readonly #within: readonly Chances[];
  readonly #numbers = new Map<number, number>();
  readonly #states: number[] = [-1, -1];
  readonly #starts: number[] = [0];
  readonly #targets: number[] = [];
  readonly #lengths: number[] = [];
  readonly #probabilities: number[] = [];

  constructor(
    forms: TimerAbstraction,
    turns: TickTransitionTable,
    isSettled: StabilityPredicate,
    processIndexes: readonly number[],
  ) {
    this.#forms = forms;
    this.#turns = turns;
    this.#isSettled = isSettled;
    this.#slots = processIndexes;
    this.#everyone = processIndexes.reduce((bits, processIndex) => bits | (1 << processIndex), 0);
    this.#within = Array.from({ length: this.#everyone + 1 }, () => new Map<number, number>());
  }

  get rounds(): TickRoundGraph {
    const starts = Int32Array.from(this.#starts);
    const targets = Int32Array.from(this.#targets);
    const edgeLabels = new Uint8Array(targets.length);
    const graph = { states: this.#lengths.length, starts, targets, edgeLabels };
    return { graph, lengths: this.#lengths, probabilities: this.#probabilities };
  }

  get isWhole(): boolean {
    return this.#lengths.length === this.#states.length;
  }

  begin(form: number, starts: readonly TimersWithProbability[]): void {
    const ends: Chances = new Map();
    for (const { timers, probability } of starts) {
      add(ends, this.#ended(form, timers.map(this.#turns.codeOf)), probability);
    }
    this.#append(ends, 0);
    this.#append(new Map(), 0);
  }

  /** Explores until `count` states are known or the graph is complete. */
  expand(count: number): void {
    while (!this.isWhole && this.#states.length < count) this.#expandNext();
  }

  #append(ends: Chances, length: number): void {
    for (const [to, probability] of ends) {
      this.#targets.push(to);
      this.#probabilities.push(probability);
    }
    this.#starts.push(this.#targets.length);
    this.#lengths.push(length);
  }

  /** Expands the next state, skipping rounds in which timers only advance. */
  #expandNext(): void {
    const { unpack, pack, idleTicks, afterIdle } = this.#turns;
    const codes = this.#codes;
    const form = unpack(this.#states[this.#lengths.length] as number, codes);
    const idle = Math.min(
      ...this.#slots.map((processIndex) =>
        idleTicks(form, processIndex, codes[processIndex] as number),
      ),
    );
    for (const processIndex of this.#slots) {
      for (let tick = 0; tick < idle; tick += 1)
        codes[processIndex] = afterIdle(codes[processIndex] as number);
    }
    const ends: Chances = new Map();
    this.#within[0]?.set(pack(form, codes), 1);
    for (const [ticked, here] of this.#within.entries()) {
      for (const [packed, probability] of here) {
        if (ticked === this.#everyone) {
          add(ends, this.#ended(unpack(packed, codes), codes), probability);
        } else this.#tick(packed, ticked, probability, ends);
      }
      here.clear();
    }
    this.#append(ends, idle + 1);
  }

  /**
   * Each of the remaining processes is equally likely to tick next. States for which the end of the round does
   * not matter go to `ends`.
   */
  #tick(packed: number, ticked: number, probability: number, ends: Chances): void {
    const { unpack, pack, idleTicks, afterIdle, each } = this.#turns;
    const codes = this.#codes;
    const form = unpack(packed, codes);
    const left = this.#slots.filter((processIndex) => (ticked & (1 << processIndex)) === 0);
    if (
      left.every((processIndex) => idleTicks(form, processIndex, codes[processIndex] as number) > 0)
    ) {
      for (const processIndex of left)
        codes[processIndex] = afterIdle(codes[processIndex] as number);
      add(this.#within[this.#everyone], pack(form, codes), probability);
      return;
    }
    for (const processIndex of left) {
      const after = ticked | (1 << processIndex);
      const inRound = after === this.#everyone ? 0 : after;
      each(form, codes, processIndex, (next, nextCodes, chance) => {
        const part = (probability * chance) / left.length;
        if (next === outOfBoundsStateId) add(ends, unknown, part);
        else if (this.#isSettled(next, nextCodes, inRound)) add(ends, stableStateId, part);
        else add(this.#within[after], pack(next, nextCodes), part);
      });
    }
  }

  /** Returns the number of a state at the end of a round. */
  #ended(form: number, codes: readonly number[]): number {
    if (this.#isSettled(form, codes, 0)) return stableStateId;
    const { pack } = this.#turns;
    let least = pack(form, codes);
    const renamed: number[] = [];
    for (const { processIndexes, formOf } of this.#forms.renamings) {
      for (const [processIndex, to] of processIndexes.entries())
        renamed[to] = codes[processIndex] as number;
      least = Math.min(least, pack(formOf(form), renamed));
    }
    const known = this.#numbers.get(least);
    if (known !== undefined) return known;
    this.#numbers.set(least, this.#states.length);
    return this.#states.push(least) - 1;
  }
}

/* A numeric encoding of forms and timers, with a table of the effects of each tick. */

export interface TickTransitionTable {
  readonly codeOf: (timer: ElectionTimer) => number;
  readonly timerAt: (code: number) => ElectionTimer;
  /** Returns one number for a form and the timer of each process. */
  readonly pack: (form: number, codes: readonly number[]) => number;
  /** Writes the timers' codes, and returns the form. */
  readonly unpack: (packed: number, codes: number[]) => number;
  /** Returns how many ticks of this process certainly do nothing but count. */
  readonly idleTicks: (form: number, processIndex: number, code: number) => number;
  /** Returns the code after one such tick. */
  readonly afterIdle: (code: number) => number;
  /** Visits each outcome of a member's tick and the deliveries that follow. */
  readonly each: (
    form: number,
    codes: readonly number[],
    processIndex: number,
    visit: Visit,
  ) => void;
}

/** `codes` is overwritten for the next outcome. */
type Visit = (form: number, codes: readonly number[], probability: number) => void;

interface Way {
  readonly form: number;
  readonly probability: number;
  /** For each member, maps its timer code before the tick to the code after it. */
  readonly after: readonly Int32Array[];
}

const stands = Object.keys(timerRegionRepresentatives) as readonly TimerRegion[];
const expiring = stands.indexOf("expiring");

export function createTickTransitionTable(
  forms: TimerAbstraction,
  processCount: number,
  { electionTick }: RaftRules,
): TickTransitionTable {
  const { timers, codeOf } = codesOf(electionTick);
  const standingOf = (ticks: boolean): readonly number[] =>
    timers.map((timer) => stands.indexOf(classifyTimerRegion(timer, electionTick, ticks)));
  const [standing, ticking] = [standingOf(false), standingOf(true)];
  const chances = timers.map((timer) => computeNextTickExpiryProbability(timer, electionTick));
  const idle = timers.map(({ elapsed, timeout }) => timeout - 1 - elapsed);
  const afterIdle = timers.map((timer, code) =>
    idle[code] === 0 ? -1 : codeOf({ ...timer, elapsed: timer.elapsed + 1 }),
  );
  const waysOf = waysFrom(forms, processCount, electionTick, timers, codeOf);
  const next: number[] = [];
  return {
    ...packingOf(processCount, timers.length),
    codeOf,
    timerAt: (code) => timers[code] as ElectionTimer,
    idleTicks: (form, processIndex, code) =>
      forms.leads(form, processIndex) ? 0 : (idle[code] as number),
    afterIdle: (code) => afterIdle[code] as number,
    each: (form, codes, processIndex, visit) => {
      const code = codes[processIndex] as number;
      const isLeader = forms.leads(form, processIndex);
      if (!isLeader && (idle[code] as number) > 0) {
        for (let i = 0; i < processCount; i += 1) next[i] = codes[i] as number;
        next[processIndex] = afterIdle[code] as number;
        visit(form, next, 1);
        return;
      }
      const expires = isLeader ? 0 : (chances[code] as number);
      let others = 0;
      for (let i = 0; i < processCount; i += 1) {
        if (i !== processIndex) others |= (standing[codes[i] as number] as number) << (2 * i);
      }
      for (let fires = 0; fires < 2; fires += 1) {
        const chance = fires === 1 ? expires : 1 - expires;
        if (chance === 0) continue;
        const own = fires === 1 ? expiring : (ticking[code] as number);
        for (const way of waysOf(form, processIndex, others | (own << (2 * processIndex)))) {
          for (let i = 0; i < processCount; i += 1) {
            next[i] = (way.after[i] as Int32Array)[codes[i] as number] as number;
          }
          visit(way.form, next, way.probability * chance);
        }
      }
    },
  };
}

const packingOf = (
  processCount: number,
  codesInAll: number,
): Pick<TickTransitionTable, "pack" | "unpack"> => ({
  pack: (form, codes) => codes.reduce((packed, code) => packed * codesInAll + code, form),
  unpack: (packed, codes) => {
    let rest = packed;
    for (let processIndex = processCount - 1; processIndex >= 0; processIndex -= 1) {
      const before = Math.floor(rest / codesInAll);
      codes[processIndex] = rest - before * codesInAll;
      rest = before;
    }
    return rest;
  },
});

/** Returns every possible timer: its ticks are below its timeout, which is from E to 2E - 1. */
function codesOf(
  electionTick: number,
): Pick<TickTransitionTable, "codeOf"> & { readonly timers: readonly ElectionTimer[] } {
  const timers: ElectionTimer[] = [];
  const codes = new Map<number, number>();
  const keyOf = ({ elapsed, timeout, isOpen }: ElectionTimer): number =>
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
      if (code === undefined) throw new Error(`no timer is like ${JSON.stringify(timer)}`);
      return code;
    },
  };
}

/** Computes the outcomes of a tick. `standCode` holds each member's timer region in two bits. */
function waysFrom(
  forms: TimerAbstraction,
  processCount: number,
  electionTick: number,
  timers: readonly ElectionTimer[],
  codeOf: TickTransitionTable["codeOf"],
): (form: number, processIndex: number, standCode: number) => readonly Way[] {
  const tables = new Map<string, Int32Array>();
  const tableOf = (after: ElectionTimer, stand: TimerRegion): Int32Array => {
    const key = `${after.elapsed} ${after.timeout} ${after.isOpen} ${stand}`;
    const found = tables.get(key);
    if (found !== undefined) return found;
    const table = Int32Array.from(timers, (before) => {
      // A region contains only some of the timers.
      const { elapsed, timeout, isOpen } = concretizeTimer(
        after,
        timerRegionRepresentatives[stand],
        before,
        electionTick,
      );
      const isOne = elapsed < timeout && timeout >= electionTick && timeout < 2 * electionTick;
      return isOne ? codeOf({ elapsed, timeout, isOpen }) : -1;
    });
    tables.set(key, table);
    return table;
  };
  const known = new Map<number, readonly Way[]>();
  return (form, processIndex, standCode) => {
    const key = (form * processCount + processIndex) * 4 ** processCount + standCode;
    const found = known.get(key);
    if (found !== undefined) return found;
    const own = Array.from(
      { length: processCount },
      (_, i) => stands[(standCode >> (2 * i)) & 3] ?? "young",
    );
    const ways = forms.turnOf(form, processIndex, own).map((turned) => ({
      form: turned.form,
      probability: turned.probability,
      after: turned.timers.map((after, i) => tableOf(after, own[i] ?? "young")),
    }));
    known.set(key, ways);
    return ways;
  };
}
