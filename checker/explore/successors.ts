/** Computes successors in TypeScript, without the kernel's packing or caching, to build traces. */

import type {
  ProcessTransition,
  StateRelabelling,
  TransitionSystem,
  GlobalState,
} from "./system.ts";

/** One step from a global state: a transition of one process, and the delivery of its messages. */
interface SuccessorStep<LocalState, Shared, Action, Message, SharedEffect> {
  readonly processIndex: number;
  readonly transition: ProcessTransition<LocalState, Action, Message, SharedEffect>;
  readonly edgeLabels: number;
  /** The target state, before canonicalization. */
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
    const enabled = system.transitions(processIndex, localState);
    refused.push(...enabled.refused);
    return enabled.transitions.flatMap((transition) =>
      applyTransition(system, state, processIndex, transition, refused),
    );
  });
  return { steps, refused };
}

/**
 * Returns one step for each combination of outcomes of a transition's messages. It appends the name
 * of each bound that is hit to `refused`.
 */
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
    .reduce<readonly LabelledState<LocalState, Shared>[]>(
      (reached, { to, message }) =>
        reached.flatMap((from) => deliverMessage(system, from, to, message, refused)),
      applyGuard(system, moved, transition.sharedEffect, transition.edgeLabels, refused),
    )
    .map(({ state, edgeLabels }) => ({ processIndex, transition, edgeLabels, after: state }));
}

interface LabelledState<LocalState, Shared> {
  readonly state: GlobalState<LocalState, Shared>;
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
  state: GlobalState<LocalState, Shared>,
  sharedEffect: SharedEffect | null,
  edgeLabels: number,
  refused: string[],
): readonly LabelledState<LocalState, Shared>[] {
  if (sharedEffect === null) return [{ state, edgeLabels }];
  const result = system.guard(state.shared, sharedEffect);
  if (result.refusedBy !== null) {
    refused.push(result.refusedBy);
    return [];
  }
  return [
    { state: { ...state, shared: result.shared }, edgeLabels: edgeLabels | result.edgeLabels },
  ];
}

function deliverMessage<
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
  { state, edgeLabels }: LabelledState<LocalState, Shared>,
  to: number,
  message: Message,
  refused: string[],
): readonly LabelledState<LocalState, Shared>[] {
  const localState = state.localStates[to];
  if (localState === undefined)
    throw new Error(`a message is addressed to process ${to}, which does not exist`);
  const { outcomes, refusedBy } = system.receive(
    to,
    localState,
    message,
    system.view(state.shared),
  );
  if (refusedBy !== null && outcomes.length === 0) refused.push(refusedBy);
  return outcomes.flatMap((outcome) => {
    const next = { ...state, localStates: state.localStates.with(to, outcome.localState) };
    return applyGuard(system, next, outcome.sharedEffect, edgeLabels, refused);
  });
}

/**
 * Returns the canonical form of a state, or the state itself if the system has no canonicalizer.
 */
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

/** Returns the canonical form of a state, followed by a second one if the choice is ambiguous. */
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
  const relabellings = [relabelling];
  if (relabelling.alternative !== undefined) relabellings.push(relabelling.alternative);
  return relabellings.map((candidate) => applyRelabelling(state, candidate));
}

/** Relabels every component of a state and moves each local state to its new process index. */
export function applyRelabelling<LocalState, Shared>(
  { localStates, shared }: GlobalState<LocalState, Shared>,
  { apply, processIndexes, applyShared }: StateRelabelling<LocalState, Shared>,
): GlobalState<LocalState, Shared> {
  const relabelled = localStates.map((localState, processIndex) => apply(processIndex, localState));
  const permuted = relabelled.slice();
  processIndexes?.forEach((to, processIndex) => {
    permuted[to] = relabelled[processIndex] as LocalState;
  });
  return {
    localStates: permuted,
    shared: applyShared === undefined ? shared : applyShared(shared),
  };
}

/** Serializes a state. Two states are equal exactly when their keys are equal. */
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
