/**
 * Small systems made of random tables in which slots are interchangeable: a part is a place and a
 * peer, the rules are the same in every slot and compare names only, and the shared part holds what
 * each slot may still spend. Exchanging slots, everywhere at once, changes nothing.
 */

import fc from "fast-check";

import type {
  StateCanonicalizer,
  EnabledTransitions,
  MessageReceiveResult,
  StateRelabelling,
  TransitionSystem,
} from "../../../../checker/explore/system.ts";

interface LocalState {
  readonly self: number;
  readonly place: number;
  /** A slot, or -1. */
  readonly peer: number;
}

interface Message {
  readonly from: number;
  readonly text: number;
}

/** Per slot, how often it may still spend. */
type Purses = readonly number[];

interface Row {
  readonly place: number;
  readonly peer: "self" | "none" | "kept";
  readonly to: "peer" | "others" | "nobody";
  readonly text: number;
  readonly spends: boolean;
}

interface OutcomeRow {
  readonly place: number;
  readonly peer: "sender" | "none" | "kept";
  readonly spends: boolean;
}

export interface SymmetricSystemTables {
  readonly processCount: number;
  readonly places: number;
  readonly starts: readonly number[];
  readonly offers: readonly (readonly Row[])[];
  readonly receives: readonly (readonly OutcomeRow[])[];
}

export type SymmetricTransitionSystem = TransitionSystem<
  LocalState,
  Purses,
  string,
  Message,
  number,
  string,
  number
>;

export const arbitrarySymmetricSystemTables: fc.Arbitrary<SymmetricSystemTables> = fc.record({
  processCount: fc.integer({ min: 2, max: 3 }),
  places: fc.integer({ min: 2, max: 3 }),
  starts: fc.array(fc.nat(1), { minLength: 3, maxLength: 3 }),
  offers: fc.array(
    fc.array(
      fc.record({
        place: fc.nat(2),
        peer: fc.constantFrom("self", "none", "kept"),
        to: fc.constantFrom("peer", "others", "nobody"),
        text: fc.nat(1),
        spends: fc.boolean(),
      }),
      { maxLength: 2 },
    ),
    { minLength: 3, maxLength: 6 },
  ),
  receives: fc.array(
    fc.array(
      fc.record({
        place: fc.nat(2),
        peer: fc.constantFrom("sender", "none", "kept"),
        spends: fc.boolean(),
      }),
      { minLength: 1, maxLength: 2 },
    ),
    { minLength: 3, maxLength: 9 },
  ),
});

function cyclic<Value>(rows: readonly Value[], at: number): Value {
  const row = rows[at % rows.length];
  if (row === undefined) throw new Error("a table without rows");
  return row;
}

export function createSymmetricSystem(
  given: SymmetricSystemTables,
  isReduced: boolean,
): SymmetricTransitionSystem {
  const { processCount, places } = given;
  const all = Array.from({ length: processCount }, (_, processIndex) => processIndex);
  return {
    name: "symmetric",
    processCount,
    initial: [
      {
        localStates: all.map((self) => ({
          self,
          place: cyclic(given.starts, self) % places,
          peer: -1,
        })),
        shared: all.map(() => 1),
      },
    ],
    localStateKey: ({ self, place, peer }) => `${self} ${place} ${peer}`,
    sharedKey: (purses) => purses.join(),
    messageKey: ({ from, text }) => `${from} ${text}`,
    sharedEffectKey: String,
    transitions: (_processIndex, localState) => listTransitions(localState, given),
    guard: (purses, processIndex) => {
      const left = purses[processIndex] ?? 0;
      if (left === 0) return { shared: null, refusedBy: "purse" };
      return { shared: purses.with(processIndex, left - 1), edgeLabels: 1, refusedBy: null };
    },
    view: () => 0,
    receive: (_processIndex, localState, message) => received(localState, message, given),
    canonical: isReduced ? sorted(processCount) : null,
    observe: (_processIndex, { self, place, peer }) =>
      `${place} ${peer === -1 ? "none" : peer === self ? "self" : "other"}`,
    observeShared: (purses) => purses.reduce((sum, left) => sum + left, 0),
    actionKinds: ["move"],
    bounds: ["purse"],
  };
}

function listTransitions(
  localState: LocalState,
  { processCount, places, offers }: SymmetricSystemTables,
) {
  const { self, peer } = localState;
  const others = Array.from({ length: processCount }, (_, processIndex) => processIndex).filter(
    (processIndex) => processIndex !== self,
  );
  const isOwn = peer === self ? 2 : peer === -1 ? 1 : 0;
  const transitions = cyclic(offers, 3 * localState.place + isOwn).map((row) => ({
    action: JSON.stringify(row),
    kind: "move",
    localState: {
      self,
      place: row.place % places,
      peer: row.peer === "self" ? self : row.peer === "none" ? -1 : peer,
    },
    sharedEffect: row.spends ? self : null,
    messages: (row.to === "others" ? others : row.to === "peer" && peer !== -1 ? [peer] : []).map(
      (to) => ({ to, message: { from: self, text: row.text } }),
    ),
    edgeLabels: 0,
  }));
  return { transitions, ample: null, refused: [] } satisfies EnabledTransitions<
    LocalState,
    string,
    Message,
    number
  >;
}

function received(
  { self, place, peer }: LocalState,
  { from, text }: Message,
  { places, receives }: SymmetricSystemTables,
): MessageReceiveResult<LocalState, number> {
  const isPeer = peer === from ? 1 : 0;
  const outcomes = cyclic(receives, 4 * place + 2 * text + isPeer).map((row) => ({
    localState: {
      self,
      place: row.place % places,
      peer: row.peer === "sender" ? from : row.peer === "none" ? -1 : peer,
    },
    sharedEffect: row.spends ? self : null,
  }));
  return { outcomes, refusedBy: null };
}

/** By place alone, so that slots of one place stay as they are: not always the same representative. */
function sorted(processCount: number): StateCanonicalizer<LocalState, Purses> {
  return {
    signature: (_processIndex, { place }) => String(place),
    relabelling: (signatures) => {
      const order = signatures.map((_, processIndex) => processIndex);
      order.sort((a, b) => Number(signatures[a]) - Number(signatures[b]) || a - b);
      const to = order.map((_, processIndex) => order.indexOf(processIndex));
      return to.every((target, processIndex) => target === processIndex)
        ? null
        : createPermutationRelabelling(to);
    },
    symmetries: listProcessPermutations(processCount).map(createPermutationRelabelling),
  };
}

export const createPermutationRelabelling = (
  to: readonly number[],
): StateRelabelling<LocalState, Purses> => ({
  key: to.join(),
  apply: (_processIndex, { self, place, peer }) => ({
    self: to[self] ?? self,
    place,
    peer: peer === -1 ? -1 : (to[peer] ?? peer),
  }),
  hit: null,
  processIndexes: to,
  applyShared: (purses) => purses.map((_, processIndex) => purses[to.indexOf(processIndex)] ?? 0),
});

/** Every order of so many slots, the unchanged one too. */
export const listProcessPermutations = (count: number): readonly (readonly number[])[] =>
  count === 0
    ? [[]]
    : listProcessPermutations(count - 1).flatMap((rest) =>
        Array.from({ length: count }, (_, at) => rest.toSpliced(at, 0, count - 1)),
      );
