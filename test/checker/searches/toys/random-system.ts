/**
 * Small systems made of random tables. A part is a place and a turn on a ring; the rules see only
 * how turns differ, so turning all parts alike changes nothing: a symmetry that a canonical form
 * may use. Rows are looked up modulo their number, so any tables make a system, and shrink well.
 */

import fc from "fast-check";

import type {
  ProcessTransition,
  EnabledTransitions,
  MessageReceiveResult,
  TransitionSystem,
} from "../../../../checker/explore/system.ts";

interface LocalState {
  readonly place: number;
  readonly turn: number;
}

interface Message {
  readonly text: number;
  readonly turn: number;
}

interface MoveRow {
  readonly place: number;
  readonly turns: number;
  readonly sharedEffect: number | null;
  readonly messages: readonly { readonly to: number; readonly text: number }[];
  readonly edgeLabels: number;
  readonly kind: number;
}

interface Offer {
  readonly transitions: readonly MoveRow[];
  /** Chooses an ample move among those that have no guard, if there are any; null: none. */
  readonly ample: number | null;
  readonly refused: readonly string[];
}

interface OutcomeRow {
  readonly place: number;
  readonly turns: number;
  readonly sharedEffect: number | null;
}

export interface RandomSystemTables {
  readonly processCount: number;
  readonly places: number;
  readonly turns: number;
  readonly shareds: number;
  readonly starts: readonly (readonly number[])[];
  readonly offers: readonly Offer[];
  readonly receives: readonly (readonly OutcomeRow[])[];
  readonly grants: readonly { readonly shared: number | null; readonly edgeLabels: number }[];
  readonly views: readonly number[];
  /** The slot whose turn the canonical form makes 0. */
  readonly anchor: number;
}

export type RandomTransitionSystem = TransitionSystem<
  LocalState,
  number,
  string,
  Message,
  number,
  number,
  number
>;

/** Null as often as `nulls` out of ten times. */
const orNull = <Value>(value: fc.Arbitrary<Value>, nulls: number): fc.Arbitrary<Value | null> =>
  fc.oneof(
    { arbitrary: value, weight: 10 - nulls },
    { arbitrary: fc.constant(null), weight: nulls },
  );

const sharedEffect = orNull(fc.nat(3), 6);

const moveRow: fc.Arbitrary<MoveRow> = fc.record({
  place: fc.nat(3),
  turns: fc.nat(2),
  sharedEffect,
  messages: fc.array(fc.record({ to: fc.nat(2), text: fc.nat(1) }), { maxLength: 3 }),
  edgeLabels: fc.nat(255),
  kind: fc.nat(2),
});

const offer: fc.Arbitrary<Offer> = fc.record({
  transitions: fc.array(moveRow, { minLength: 1, maxLength: 4 }),
  ample: orNull(fc.nat(3), 9),
  refused: fc.array(fc.constantFrom("own", "both"), { maxLength: 2 }),
});

const outcomeRow: fc.Arbitrary<OutcomeRow> = fc.record({
  place: fc.nat(3),
  turns: fc.nat(2),
  sharedEffect,
});

const outcomes: fc.Arbitrary<readonly OutcomeRow[]> = fc.oneof(
  { arbitrary: fc.array(outcomeRow, { minLength: 1, maxLength: 2 }), weight: 7 },
  { arbitrary: fc.constant([]), weight: 1 },
);

export const arbitrarySystemTables: fc.Arbitrary<RandomSystemTables> = fc.record({
  processCount: fc.integer({ min: 1, max: 3 }),
  places: fc.integer({ min: 1, max: 4 }),
  turns: fc.integer({ min: 1, max: 3 }),
  shareds: fc.integer({ min: 1, max: 3 }),
  starts: fc.array(fc.array(fc.nat(2), { minLength: 4, maxLength: 4 }), {
    minLength: 1,
    maxLength: 2,
  }),
  offers: fc.array(offer, { minLength: 3, maxLength: 12 }),
  receives: fc.array(outcomes, { minLength: 3, maxLength: 30 }),
  grants: fc.array(fc.record({ shared: orNull(fc.nat(2), 2), edgeLabels: fc.nat(255) }), {
    minLength: 3,
    maxLength: 12,
  }),
  views: fc.array(fc.nat(2), { minLength: 1, maxLength: 3 }),
  anchor: fc.nat(2),
});

function cyclic<Row>(rows: readonly Row[], at: number): Row {
  const row = rows[at % rows.length];
  if (row === undefined) throw new Error("a table without rows");
  return row;
}

/** `isReduced`: with the canonical form. */
export function createSystemFromTables(
  given: RandomSystemTables,
  isReduced: boolean,
): RandomTransitionSystem {
  const { processCount, places, shareds } = given;
  return {
    name: "random",
    processCount,
    initial: given.starts.map((numbers) => ({
      localStates: numbers
        .slice(0, processCount)
        .map((place) => ({ place: place % places, turn: 0 })),
      shared: cyclic(numbers, 3) % shareds,
    })),
    localStateKey: ({ place, turn }) => `${place} ${turn}`,
    sharedKey: String,
    messageKey: ({ text, turn }) => `${text} ${turn}`,
    sharedEffectKey: String,
    transitions: (processIndex, localState) => listTransitions(processIndex, localState, given),
    guard: (shared, asked) => {
      const { shared: after, edgeLabels } = cyclic(given.grants, shared * 4 + asked);
      if (after === null) return { shared: null, refusedBy: "both" };
      return { shared: after % shareds, edgeLabels, refusedBy: null };
    },
    view: (shared) => cyclic(given.views, shared),
    receive: (processIndex, localState, message, view) =>
      received(processIndex, localState, message, view, given),
    canonical: isReduced ? canonicalOf(given) : null,
    observe: (_processIndex, { place }) => place,
    observeShared: (shared) => shared,
    actionKinds: ["a", "b", "c"],
    bounds: ["own", "both", "message"],
  };
}

function listTransitions(
  processIndex: number,
  localState: LocalState,
  given: RandomSystemTables,
): EnabledTransitions<LocalState, string, Message, number> {
  const { processCount, places, turns } = given;
  const offered = cyclic(given.offers, processIndex * places + localState.place);
  const transitions = offered.transitions.map(
    (row, at): ProcessTransition<LocalState, string, Message, number> => ({
      action: `move ${at}`,
      kind: cyclic(["a", "b", "c"], row.kind),
      localState: { place: row.place % places, turn: (localState.turn + row.turns) % turns },
      sharedEffect: row.sharedEffect,
      messages: row.messages.map(({ to, text }) => ({
        to: to % processCount,
        message: { text, turn: localState.turn },
      })),
      edgeLabels: row.edgeLabels,
    }),
  );
  const mayBeAmple = transitions.flatMap((transition, at) =>
    transition.sharedEffect === null ? [at] : [],
  );
  const isAmple = offered.ample !== null && mayBeAmple.length > 0;
  const ample = isAmple ? cyclic(mayBeAmple, offered.ample) : null;
  return { transitions, ample, refused: offered.refused };
}

function received(
  processIndex: number,
  localState: LocalState,
  { text, turn }: Message,
  view: number,
  { places, turns, receives }: RandomSystemTables,
): MessageReceiveResult<LocalState, number> {
  const ahead = (turn - localState.turn + turns) % turns;
  const at = (((processIndex * places + localState.place) * 2 + text) * turns + ahead) * 3 + view;
  const outcomes = cyclic(receives, at).map((row) => ({
    localState: { place: row.place % places, turn: (localState.turn + row.turns) % turns },
    sharedEffect: row.sharedEffect,
  }));
  return { outcomes, refusedBy: outcomes.length === 0 ? "message" : null };
}

function canonicalOf({
  processCount,
  turns,
  anchor,
}: RandomSystemTables): RandomTransitionSystem["canonical"] {
  const anchored = anchor % processCount;
  return {
    signature: (processIndex, { turn }) => (processIndex === anchored ? String(turn) : ""),
    relabelling: (signatures) => {
      const turned = Number(signatures[anchored]);
      if (turned === 0) return null;
      return {
        key: String(turned),
        apply: (_processIndex, { place, turn }) => ({
          place,
          turn: (turn - turned + turns) % turns,
        }),
        hit: null,
      };
    },
  };
}

/** The same system, but of some states it is not known whether their first slot's place is 0 instead. */
export const withAmbiguousCanonicalForm = (
  system: RandomTransitionSystem,
): RandomTransitionSystem => {
  const { canonical } = system;
  if (canonical === null) return system;
  const relabelling: typeof canonical.relabelling = (profiles) => {
    const found = canonical.relabelling(profiles);
    if (found === null) return null;
    const apply: typeof found.apply = (processIndex, localState) =>
      processIndex === 0
        ? { ...found.apply(processIndex, localState), place: 0 }
        : found.apply(processIndex, localState);
    return { ...found, other: { key: `${found.key} in place 0`, apply, hit: null } };
  };
  return { ...system, canonical: { ...canonical, relabelling } };
};

/** The same system, but a step changes each slot at most once, and so shows all its changes. */
export const withOneMessagePerReceiver = (
  system: RandomTransitionSystem,
): RandomTransitionSystem => ({
  ...system,
  transitions: (processIndex, localState) => {
    const offered = system.transitions(processIndex, localState);
    const transitions = offered.transitions.map((transition) => ({
      ...transition,
      messages: transition.messages.filter(
        ({ to }, at) =>
          to !== processIndex &&
          transition.messages.findIndex((message) => message.to === to) === at,
      ),
    }));
    return { ...offered, transitions };
  },
});
