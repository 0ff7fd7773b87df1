/** A straightforward successor function, without packing or caching, for building traces. */

import type {
  ProcessTransition,
  StateRelabelling,
  TransitionSystem,
  GlobalState,
} from "./system.ts";

export interface SuccessorStep<LocalState, Shared, Action, Message, SharedEffect> {
  readonly processIndex: number;
  readonly transition: ProcessTransition<LocalState, Action, Message, SharedEffect>;
  readonly edgeLabels: number;
  /** The target state, not canonicalized. */
  readonly after: GlobalState<LocalState, Shared>;
}

export interface StateSuccessors<LocalState, Shared, Action, Message, SharedEffect> {
  readonly steps: readonly SuccessorStep<LocalState, Shared, Action, Message, SharedEffect>[];
  /** One bound name for each step that a bound prevented. */
  readonly refused: readonly string[];
}

/** Lists every step from a state, by process and then in the system's order. */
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
): StateSuccessors<LocalState, Shared, Action, Message, SharedEffect> {
  const refused: string[] = [];
  const steps = state.localStates.flatMap((localState, processIndex) => {
    const offered = system.transitions(processIndex, localState);
    refused.push(...offered.refused);
    return offered.transitions.flatMap((transition) =>
      applyTransition(system, state, processIndex, transition, refused),
    );
  });
  return { steps, refused };
}

/** Returns a step for each way in which a transition's messages can be received. */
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
  processIndex: number,
  transition: ProcessTransition<LocalState, Action, Message, SharedEffect>,
  refused: string[],
): readonly SuccessorStep<LocalState, Shared, Action, Message, SharedEffect>[] {
  const moved = {
    ...state,
    localStates: state.localStates.with(processIndex, transition.localState),
  };
  return transition.messages
    .reduce<readonly MarkedState<LocalState, Shared>[]>(
      (reached, { to, message }) =>
        reached.flatMap((from) => afterMessage(system, from, to, message, refused)),
      applyGuard(system, moved, transition.sharedEffect, transition.edgeLabels, refused),
    )
    .map(({ whole, edgeLabels }) => ({ processIndex, transition, edgeLabels, after: whole }));
}

interface MarkedState<LocalState, Shared> {
  readonly whole: GlobalState<LocalState, Shared>;
  readonly edgeLabels: number;
}

function applyGuard<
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
  whole: GlobalState<LocalState, Shared>,
  sharedEffect: SharedEffect | null,
  edgeLabels: number,
  refused: string[],
): readonly MarkedState<LocalState, Shared>[] {
  if (sharedEffect === null) return [{ whole, edgeLabels }];
  const passed = system.guard(whole.shared, sharedEffect);
  if (passed.refusedBy !== null) {
    refused.push(passed.refusedBy);
    return [];
  }
  return [
    { whole: { ...whole, shared: passed.shared }, edgeLabels: edgeLabels | passed.edgeLabels },
  ];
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
  { whole, edgeLabels }: MarkedState<LocalState, Shared>,
  to: number,
  message: Message,
  refused: string[],
): readonly MarkedState<LocalState, Shared>[] {
  const localState = whole.localStates[to];
  if (localState === undefined) throw new Error(`a message to slot ${to}, which does not exist`);
  const received = system.receive(to, localState, message, system.view(whole.shared));
  const { outcomes, refusedBy } = received;
  if (refusedBy !== null && outcomes.length === 0) refused.push(refusedBy);
  return received.outcomes.flatMap((outcome) => {
    const next = { ...whole, localStates: whole.localStates.with(to, outcome.localState) };
    return applyGuard(system, next, outcome.sharedEffect, edgeLabels, refused);
  });
}

/** Returns the canonical form of a state; the state itself if the system has none. */
export const canonicalizeState = <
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

/** Returns the canonical form and any alternatives (`Relabelling.other`). */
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
  const signatures = state.localStates.map((localState, processIndex) =>
    canonical.signature(processIndex, localState),
  );
  const relabelling = canonical.relabelling(signatures);
  if (relabelling === null) return [state];
  const { other } = relabelling;
  return [relabelling, ...(other === undefined ? [] : [other])].map((relabelling) =>
    applyRelabelling(state, relabelling),
  );
}

export function applyRelabelling<LocalState, Shared>(
  { localStates, shared }: GlobalState<LocalState, Shared>,
  { apply, processIndexes, applyShared }: StateRelabelling<LocalState, Shared>,
): GlobalState<LocalState, Shared> {
  const applied = localStates.map((localState, processIndex) => apply(processIndex, localState));
  const placed = applied.slice();
  processIndexes?.forEach((to, processIndex) => {
    placed[to] = applied[processIndex] as LocalState;
  });
  return { localStates: placed, shared: applyShared === undefined ? shared : applyShared(shared) };
}

/** Two states are equal exactly when their keys are. */
export function globalStateKey<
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
  { localStates, shared }: GlobalState<LocalState, Shared>,
): string {
  return JSON.stringify([...localStates.map(system.localStateKey), system.sharedKey(shared)]);
}
