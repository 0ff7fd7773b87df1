/**
 * Generates small transition systems from random tables. A local state consists of a program
 * location and a phase, which is a counter modulo `phaseCount`. Transitions depend only on phase
 * differences, so shifting all phases is a symmetry that canonicalization can exploit. Rows are
 * indexed modulo the table length, so every set of tables defines a valid system, even after
 * fast-check shrinks it.
 */

import * as fc from "fast-check";

import type {
  Transition,
  EnabledTransitions,
  Arrival,
  StateObserver,
  TransitionSystem,
} from "#model/system/transition-system.ts";

interface LocalState {
  readonly location: number;
  readonly phase: number;
}

interface Message {
  readonly payload: number;
  readonly phase: number;
}

interface TransitionRow {
  readonly location: number;
  readonly phaseShift: number;
  readonly sharedEffect: number | null;
  readonly messages: readonly { readonly to: number; readonly payload: number }[];
  readonly edgeLabels: number;
  readonly kind: number;
}

interface EnabledRow {
  readonly transitions: readonly TransitionRow[];
  /**
   * The index of the ample transition among the transitions without a shared effect, or null if
   * none is ample.
   */
  readonly ample: number | null;
  readonly refused: readonly string[];
}

interface OutcomeRow {
  readonly location: number;
  readonly phaseShift: number;
  readonly sharedEffect: number | null;
}

/** The dimensions and lookup tables that define a random transition system. */
export interface RandomSystemTables {
  readonly processCount: number;
  readonly locationCount: number;
  readonly phaseCount: number;
  readonly sharedStateCount: number;
  readonly initialStates: readonly (readonly number[])[];
  readonly enabledRows: readonly EnabledRow[];
  readonly receiveRows: readonly (readonly OutcomeRow[])[];
  readonly guardRows: readonly { readonly shared: number | null; readonly edgeLabels: number }[];
  /** The process whose phase is 0 in the canonical form. */
  readonly anchor: number;
}

export type RandomTransitionSystem = TransitionSystem<LocalState, number> &
  StateObserver<LocalState, number, number, number>;

/** Generates null with probability `nullWeight / 10`. */
const orNull = <Value>(
  value: fc.Arbitrary<Value>,
  nullWeight: number,
): fc.Arbitrary<Value | null> =>
  fc.oneof(
    { arbitrary: value, weight: 10 - nullWeight },
    { arbitrary: fc.constant(null), weight: nullWeight },
  );

const sharedEffect = orNull(fc.nat(3), 6);

const transitionRow: fc.Arbitrary<TransitionRow> = fc.record({
  location: fc.nat(3),
  phaseShift: fc.nat(2),
  sharedEffect,
  messages: fc.array(fc.record({ to: fc.nat(2), payload: fc.nat(1) }), { maxLength: 3 }),
  edgeLabels: fc.nat(255),
  kind: fc.nat(2),
});

const enabledRow: fc.Arbitrary<EnabledRow> = fc.record({
  transitions: fc.array(transitionRow, { minLength: 1, maxLength: 4 }),
  ample: orNull(fc.nat(3), 9),
  refused: fc.array(fc.constantFrom("local", "shared"), { maxLength: 2 }),
});

const outcomeRow: fc.Arbitrary<OutcomeRow> = fc.record({
  location: fc.nat(3),
  phaseShift: fc.nat(2),
  sharedEffect,
});

const outcomes: fc.Arbitrary<readonly OutcomeRow[]> = fc.oneof(
  { arbitrary: fc.array(outcomeRow, { minLength: 1, maxLength: 2 }), weight: 7 },
  { arbitrary: fc.constant([]), weight: 1 },
);

export const arbitrarySystemTables: fc.Arbitrary<RandomSystemTables> = fc.record({
  processCount: fc.integer({ min: 1, max: 3 }),
  locationCount: fc.integer({ min: 1, max: 4 }),
  phaseCount: fc.integer({ min: 1, max: 3 }),
  sharedStateCount: fc.integer({ min: 1, max: 3 }),
  initialStates: fc.array(fc.array(fc.nat(2), { minLength: 4, maxLength: 4 }), {
    minLength: 1,
    maxLength: 2,
  }),
  enabledRows: fc.array(enabledRow, { minLength: 3, maxLength: 12 }),
  receiveRows: fc.array(outcomes, { minLength: 3, maxLength: 30 }),
  guardRows: fc.array(fc.record({ shared: orNull(fc.nat(2), 2), edgeLabels: fc.nat(255) }), {
    minLength: 3,
    maxLength: 12,
  }),
  anchor: fc.nat(2),
});

function rowAt<Row>(rows: readonly Row[], index: number): Row {
  const row = rows[index % rows.length];
  if (row === undefined) throw new Error("the table is empty");
  return row;
}

/** Creates the system that the tables define. It has a canonicalizer if `isReduced` is true. */
export function createSystemFromTables(
  tables: RandomSystemTables,
  isReduced: boolean,
): RandomTransitionSystem {
  const { processCount, locationCount, sharedStateCount } = tables;
  return {
    initial: tables.initialStates.map((numbers) => ({
      localStates: numbers
        .slice(0, processCount)
        .map((location) => ({ location: location % locationCount, phase: 0 })),
      shared: rowAt(numbers, 3) % sharedStateCount,
    })),
    localStateKey: ({ location, phase }) => `${location} ${phase}`,
    sharedKey: String,
    transitions: (processIndex, localState) => listTransitions(processIndex, localState, tables),
    guard: (shared, effect: number) => {
      const { shared: after, edgeLabels } = rowAt(tables.guardRows, shared * 4 + effect);
      if (after === null) return { shared: null, refusedBy: "shared" };
      return { shared: after % sharedStateCount, edgeLabels, refusedBy: null };
    },
    receive: (processIndex, localState, message: Message) =>
      receive(processIndex, localState, message, tables),
    canonical: isReduced ? createCanonicalizer(tables) : null,
    observe: (_processIndex, { location }) => location,
    observeShared: (shared) => shared,
  };
}

function listTransitions(
  processIndex: number,
  localState: LocalState,
  tables: RandomSystemTables,
): EnabledTransitions<Transition<LocalState>> {
  const { processCount, locationCount, phaseCount } = tables;
  const enabled = rowAt(tables.enabledRows, processIndex * locationCount + localState.location);
  const transitions = enabled.transitions.map((row): Transition<LocalState> => ({
    kind: rowAt(["a", "b", "c"], row.kind),
    localState: {
      location: row.location % locationCount,
      phase: (localState.phase + row.phaseShift) % phaseCount,
    },
    sharedEffect: row.sharedEffect,
    messages: row.messages.map(({ to, payload }) => ({
      to: to % processCount,
      message: { payload, phase: localState.phase },
    })),
    edgeLabels: row.edgeLabels,
  }));
  const mayBeAmple = transitions.flatMap((transition, index) =>
    transition.sharedEffect === null ? [index] : [],
  );
  const isAmple = enabled.ample !== null && mayBeAmple.length > 0;
  const ample = isAmple ? rowAt(mayBeAmple, enabled.ample) : null;
  return { transitions, ample, refused: enabled.refused };
}

function receive(
  processIndex: number,
  localState: LocalState,
  { payload, phase }: Message,
  { locationCount, phaseCount, receiveRows }: RandomSystemTables,
): Arrival<LocalState> {
  const phaseDifference = (phase - localState.phase + phaseCount) % phaseCount;
  const index =
    ((processIndex * locationCount + localState.location) * 2 + payload) * phaseCount +
    phaseDifference;
  const outcomes = rowAt(receiveRows, index).map((row) => ({
    localState: {
      location: row.location % locationCount,
      phase: (localState.phase + row.phaseShift) % phaseCount,
    },
    sharedEffect: row.sharedEffect,
  }));
  return { outcomes, refusedBy: outcomes.length === 0 ? "message" : null };
}

function createCanonicalizer({
  processCount,
  phaseCount,
  anchor,
}: RandomSystemTables): RandomTransitionSystem["canonical"] {
  const anchored = anchor % processCount;
  return {
    signature: (processIndex, { phase }) => (processIndex === anchored ? String(phase) : ""),
    relabeling: (signatures) => {
      const shift = Number(signatures[anchored]);
      if (shift === 0) return null;
      return {
        key: String(shift),
        apply: (_processIndex, { location, phase }) => ({
          location,
          phase: (phase - shift + phaseCount) % phaseCount,
        }),
        boundHit: null,
      };
    },
  };
}

/** Gives each non-canonical state a second canonical form, in which process 0 is at location 0. */
export const withAmbiguousCanonicalForm = (
  system: RandomTransitionSystem,
): RandomTransitionSystem => {
  const { canonical } = system;
  if (canonical === null) return system;
  const relabeling: typeof canonical.relabeling = (signatures) => {
    const primary = canonical.relabeling(signatures);
    if (primary === null) return null;
    const apply: typeof primary.apply = (processIndex, localState) =>
      processIndex === 0
        ? { ...primary.apply(processIndex, localState), location: 0 }
        : primary.apply(processIndex, localState);
    return {
      ...primary,
      alternative: { key: `${primary.key} at location 0`, apply, boundHit: null },
    };
  };
  return { ...system, canonical: { ...canonical, relabeling } };
};

/**
 * Drops messages so that a step changes each process at most once. Every local change is then
 * visible in the step's target state.
 */
export const limitStepsToOneUpdatePerProcess = (
  system: RandomTransitionSystem,
): RandomTransitionSystem => ({
  ...system,
  transitions: (processIndex, localState) => {
    const enabled = system.transitions(processIndex, localState);
    const transitions = enabled.transitions.map((transition) => ({
      ...transition,
      messages: transition.messages.filter(
        ({ to }, index) =>
          to !== processIndex &&
          transition.messages.findIndex((message) => message.to === to) === index,
      ),
    }));
    return { ...enabled, transitions };
  },
});
