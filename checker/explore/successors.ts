/** The steps of a system, written plainly: nothing is packed or memoized. Traces are made of them. */

import type { Transition, Relabelling, TransitionSystem, GlobalState } from "./system.ts";

export interface SuccessorStep<LocalState, Shared, Action, Message, SharedEffect> {
  readonly slot: number;
  readonly move: Transition<LocalState, Action, Message, SharedEffect>;
  readonly marks: number;
  /** Not in canonical form. */
  readonly after: GlobalState<LocalState, Shared>;
}

export interface Successors<LocalState, Shared, Action, Message, SharedEffect> {
  readonly steps: readonly SuccessorStep<LocalState, Shared, Action, Message, SharedEffect>[];
  /** The bounds that refused a step here, a name for each refusal. */
  readonly refused: readonly string[];
}

/** Every step from a state, slot by slot, in the order in which the system offers them. */
export function computeSuccessors<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
>(
  system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >,
  state: GlobalState<LocalState, Shared>,
): Successors<LocalState, Shared, Action, Message, SharedEffect> {
  const refused: string[] = [];
  const steps = state.parts.flatMap((part, slot) => {
    const offered = system.moves(slot, part);
    refused.push(...offered.refused);
    return offered.moves.flatMap((move) => applyTransition(system, state, slot, move, refused));
  });
  return { steps, refused };
}

/** The steps of one move: one for each way in which its messages are received. */
export function applyTransition<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
>(
  system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >,
  state: GlobalState<LocalState, Shared>,
  slot: number,
  move: Transition<LocalState, Action, Message, SharedEffect>,
  refused: string[],
): readonly SuccessorStep<LocalState, Shared, Action, Message, SharedEffect>[] {
  const moved = { ...state, parts: state.parts.with(slot, move.part) };
  return move.messages
    .reduce<readonly MarkedState<LocalState, Shared>[]>(
      (reached, { to, message }) =>
        reached.flatMap((from) => afterMessage(system, from, to, message, refused)),
      guarded(system, moved, move.demand, move.marks, refused),
    )
    .map(({ whole, marks }) => ({ slot, move, marks, after: whole }));
}

interface MarkedState<LocalState, Shared> {
  readonly whole: GlobalState<LocalState, Shared>;
  readonly marks: number;
}

function guarded<LocalState, Shared, Action, Message, SharedEffect, Observation, SharedObservation>(
  system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >,
  whole: GlobalState<LocalState, Shared>,
  demand: SharedEffect | null,
  marks: number,
  refused: string[],
): readonly MarkedState<LocalState, Shared>[] {
  if (demand === null) return [{ whole, marks }];
  const passed = system.guard(whole.shared, demand);
  if (passed.refusedBy !== null) {
    refused.push(passed.refusedBy);
    return [];
  }
  return [{ whole: { ...whole, shared: passed.shared }, marks: marks | passed.marks }];
}

function afterMessage<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
>(
  system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >,
  { whole, marks }: MarkedState<LocalState, Shared>,
  to: number,
  message: Message,
  refused: string[],
): readonly MarkedState<LocalState, Shared>[] {
  const part = whole.parts[to];
  if (part === undefined) throw new Error(`a message to slot ${to}, which does not exist`);
  const received = system.receive(to, part, message, system.view(whole.shared));
  const { outcomes, refusedBy } = received;
  if (refusedBy !== null && outcomes.length === 0) refused.push(refusedBy);
  return received.outcomes.flatMap((outcome) => {
    const next = { ...whole, parts: whole.parts.with(to, outcome.part) };
    return guarded(system, next, outcome.demand, marks, refused);
  });
}

/** The canonical form of a state; the state itself if the system has none. */
export const canonicalize = <
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
>(
  system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >,
  state: GlobalState<LocalState, Shared>,
): GlobalState<LocalState, Shared> => listCanonicalForms(system, state)[0] ?? state;

/** That, and what else the state may be (`Relabelling.other`). */
export function listCanonicalForms<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
>(
  system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >,
  state: GlobalState<LocalState, Shared>,
): readonly GlobalState<LocalState, Shared>[] {
  const { canonical } = system;
  if (canonical === null) return [state];
  const signatures = state.parts.map((part, slot) => canonical.signature(slot, part));
  const relabelling = canonical.relabelling(signatures);
  if (relabelling === null) return [state];
  const { other } = relabelling;
  return [relabelling, ...(other === undefined ? [] : [other])].map((one) =>
    applyRelabelling(state, one),
  );
}

export function applyRelabelling<LocalState, Shared>(
  { parts, shared }: GlobalState<LocalState, Shared>,
  { apply, slots, applyShared }: Relabelling<LocalState, Shared>,
): GlobalState<LocalState, Shared> {
  const applied = parts.map((part, slot) => apply(slot, part));
  const placed = applied.slice();
  slots?.forEach((to, slot) => {
    placed[to] = applied[slot] as LocalState;
  });
  return { parts: placed, shared: applyShared === undefined ? shared : applyShared(shared) };
}

/** Two states are equal exactly when their keys are. */
export function stateKey<
  LocalState,
  Shared,
  Action,
  Message,
  SharedEffect,
  Observation,
  SharedObservation,
>(
  system: TransitionSystem<
    LocalState,
    Shared,
    Action,
    Message,
    SharedEffect,
    Observation,
    SharedObservation
  >,
  { parts, shared }: GlobalState<LocalState, Shared>,
): string {
  return JSON.stringify([...parts.map(system.partKey), system.sharedKey(shared)]);
}
