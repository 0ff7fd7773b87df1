/**
 * Generates small transition systems of interchangeable processes from random tables. A local state
 * is a location and a reference to a peer, and the shared state holds a budget for each process.
 * All processes follow the same rules and compare IDs only for equality, so any permutation is a
 * symmetry.
 */

import * as fc from "fast-check";

import type {
  StateCanonicalizer,
  EnabledTransitions,
  Arrival,
  StateRelabeling,
  StateObserver,
  Transition,
  TransitionSystem,
} from "#model/system/transition-system.ts";

interface LocalState {
  readonly self: number;
  readonly location: number;
  /** The index of a process, or -1 for none. */
  readonly peer: number;
}

interface Message {
  readonly from: number;
  readonly payload: number;
}

/** The remaining budget of each process. */
type Budgets = readonly number[];

interface TransitionRow {
  readonly location: number;
  readonly peer: "self" | "none" | "kept";
  readonly to: "peer" | "others" | "nobody";
  readonly payload: number;
  readonly spendsBudget: boolean;
}

interface OutcomeRow {
  readonly location: number;
  readonly peer: "sender" | "none" | "kept";
  readonly spendsBudget: boolean;
}

/** The dimensions and lookup tables that define a random symmetric system. */
export interface SymmetricSystemTables {
  readonly processCount: number;
  readonly locationCount: number;
  readonly initialLocations: readonly number[];
  readonly transitionRows: readonly (readonly TransitionRow[])[];
  readonly receiveRows: readonly (readonly OutcomeRow[])[];
}

export type SymmetricTransitionSystem = TransitionSystem<LocalState, Budgets> &
  StateObserver<LocalState, Budgets, string, number>;

export const arbitrarySymmetricSystemTables: fc.Arbitrary<SymmetricSystemTables> = fc.record({
  processCount: fc.integer({ min: 2, max: 3 }),
  locationCount: fc.integer({ min: 2, max: 3 }),
  initialLocations: fc.array(fc.nat(1), { minLength: 3, maxLength: 3 }),
  transitionRows: fc.array(
    fc.array(
      fc.record({
        location: fc.nat(2),
        peer: fc.constantFrom("self", "none", "kept"),
        to: fc.constantFrom("peer", "others", "nobody"),
        payload: fc.nat(1),
        spendsBudget: fc.boolean(),
      }),
      { maxLength: 2 },
    ),
    { minLength: 3, maxLength: 6 },
  ),
  receiveRows: fc.array(
    fc.array(
      fc.record({
        location: fc.nat(2),
        peer: fc.constantFrom("sender", "none", "kept"),
        spendsBudget: fc.boolean(),
      }),
      { minLength: 1, maxLength: 2 },
    ),
    { minLength: 3, maxLength: 9 },
  ),
});

function rowAt<Value>(rows: readonly Value[], index: number): Value {
  const row = rows[index % rows.length];
  if (row === undefined) throw new Error("the table is empty");
  return row;
}

/** Creates the system that the tables define. It uses symmetry reduction if `isReduced` is true. */
export function createSymmetricSystem(
  tables: SymmetricSystemTables,
  isReduced: boolean,
): SymmetricTransitionSystem {
  const { processCount, locationCount } = tables;
  const all = Array.from({ length: processCount }, (_, processIndex) => processIndex);
  return {
    initial: [
      {
        localStates: all.map((self) => ({
          self,
          location: rowAt(tables.initialLocations, self) % locationCount,
          peer: -1,
        })),
        shared: all.map(() => 1),
      },
    ],
    localStateKey: ({ self, location, peer }) => `${self} ${location} ${peer}`,
    sharedKey: (budgets) => budgets.join(),
    transitions: (_processIndex, localState) => listTransitions(localState, tables),
    guard: (budgets, processIndex: number) => {
      const remaining = budgets[processIndex]!;
      if (remaining === 0) return { shared: null, refusedBy: "budget" };
      return { shared: budgets.with(processIndex, remaining - 1), edgeLabels: 1, refusedBy: null };
    },
    receive: (_processIndex, localState, message: Message) => receive(localState, message, tables),
    canonical: isReduced ? createSortingCanonicalizer() : null,
    observe: (_processIndex, localState) => `${localState.location} ${classifyPeer(localState)}`,
    observeShared: (budgets) => budgets.reduce((sum, remaining) => sum + remaining, 0),
  };
}

function classifyPeer({ self, peer }: LocalState): "none" | "self" | "other" {
  if (peer === -1) return "none";
  return peer === self ? "self" : "other";
}

function listTransitions(
  localState: LocalState,
  { processCount, locationCount, transitionRows }: SymmetricSystemTables,
) {
  const { self, peer } = localState;
  const others = Array.from({ length: processCount }, (_, processIndex) => processIndex).filter(
    (processIndex) => processIndex !== self,
  );
  const peerIndex = { other: 0, none: 1, self: 2 }[classifyPeer(localState)];
  const receivers = { others, peer: peer === -1 ? [] : [peer], nobody: [] };
  const transitions = rowAt(transitionRows, 3 * localState.location + peerIndex).map((row) => ({
    kind: "move",
    localState: {
      self,
      location: row.location % locationCount,
      peer: { self, none: -1, kept: peer }[row.peer],
    },
    sharedEffect: row.spendsBudget ? self : null,
    messages: receivers[row.to].map((to) => ({
      to,
      message: { from: self, payload: row.payload },
    })),
    edgeLabels: 0,
  }));
  return { transitions, ample: null, refused: [] } satisfies EnabledTransitions<
    Transition<LocalState>
  >;
}

function receive(
  { self, location, peer }: LocalState,
  { from, payload }: Message,
  { locationCount, receiveRows }: SymmetricSystemTables,
): Arrival<LocalState> {
  const isPeer = peer === from ? 1 : 0;
  const outcomes = rowAt(receiveRows, 4 * location + 2 * payload + isPeer).map((row) => ({
    localState: {
      self,
      location: row.location % locationCount,
      peer: { sender: from, none: -1, kept: peer }[row.peer],
    },
    sharedEffect: row.spendsBudget ? self : null,
  }));
  return { outcomes, refusedBy: null };
}

/**
 * Sorts processes by location only. Processes at the same location keep their order, so states that
 * are equal up to permutation may have different representatives.
 */
function createSortingCanonicalizer(): StateCanonicalizer<LocalState, Budgets> {
  return {
    signature: (_processIndex, { location }) => String(location),
    relabeling: (signatures) => {
      const order = signatures.map((_, processIndex) => processIndex);
      order.sort((a, b) => Number(signatures[a]) - Number(signatures[b]) || a - b);
      const to = order.map((_, processIndex) => order.indexOf(processIndex));
      return to.every((target, processIndex) => target === processIndex)
        ? null
        : createPermutationRelabeling(to);
    },
  };
}

/** Creates the relabeling that moves process `i` to index `to[i]`. */
export const createPermutationRelabeling = (
  to: readonly number[],
): StateRelabeling<LocalState, Budgets> => ({
  key: to.join(),
  apply: (_processIndex, { self, location, peer }) => ({
    self: to[self] ?? self,
    location,
    peer: peer === -1 ? -1 : (to[peer] ?? peer),
  }),
  boundHit: null,
  processIndexes: to,
  applyShared: (budgets) => budgets.map((_, processIndex) => budgets[to.indexOf(processIndex)]!),
});

/** Lists all permutations of `count` processes, including the identity. */
export const listProcessPermutations = (count: number): readonly (readonly number[])[] =>
  count === 0
    ? [[]]
    : listProcessPermutations(count - 1).flatMap((rest) =>
        Array.from({ length: count }, (_, index) => rest.toSpliced(index, 0, count - 1)),
      );
