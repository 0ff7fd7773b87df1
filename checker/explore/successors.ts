/**
 * Computes the successors of a state in plain TypeScript. The search uses the faster WebAssembly
 * kernel, whereas these functions are used to build traces.
 */

import type {
  GlobalState,
  StateOf,
  StateRelabeling,
  SystemTypes,
  TransitionOf,
  TransitionSystem,
} from "./system.ts";

/** One step from a global state: a transition of one process, and the delivery of its messages. */
interface SuccessorStep<T extends SystemTypes> {
  readonly processIndex: number;
  readonly transition: TransitionOf<T>;
  readonly edgeLabels: number;
  /** The target state, before canonicalization. */
  readonly after: StateOf<T>;
}

export interface StateSuccessors<T extends SystemTypes> {
  readonly steps: readonly SuccessorStep<T>[];
  /** The names of the search bounds that blocked a step, with one entry per blocked step. */
  readonly refused: readonly string[];
}

/**
 * Lists every step from a state. Steps are ordered by process index, and then in the order that
 * `system.transitions` returns them.
 */
export function computeSuccessors<T extends SystemTypes>(
  system: TransitionSystem<T>,
  state: StateOf<T>,
): StateSuccessors<T> {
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
 * Applies a transition and sends its messages. The arrival of a message can have several outcomes,
 * so this returns one step for each combination of outcomes. It appends the name of each bound that
 * is hit to `refused`.
 */
export function applyTransition<T extends SystemTypes>(
  system: TransitionSystem<T>,
  state: StateOf<T>,
  processIndex: number,
  transition: TransitionOf<T>,
  refused: string[],
): readonly SuccessorStep<T>[] {
  const moved = {
    ...state,
    localStates: state.localStates.with(processIndex, transition.localState),
  };
  return transition.messages
    .reduce<readonly LabeledState<T>[]>(
      (reached, { to, message }) =>
        reached.flatMap((from) => deliverMessage(system, from, to, message, refused)),
      applyGuard(system, moved, transition.sharedEffect, transition.edgeLabels, refused),
    )
    .map(({ state, edgeLabels }) => ({ processIndex, transition, edgeLabels, after: state }));
}

interface LabeledState<T extends SystemTypes> {
  readonly state: StateOf<T>;
  readonly edgeLabels: number;
}

function applyGuard<T extends SystemTypes>(
  system: TransitionSystem<T>,
  state: StateOf<T>,
  sharedEffect: T["sharedEffect"] | null,
  edgeLabels: number,
  refused: string[],
): readonly LabeledState<T>[] {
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

function deliverMessage<T extends SystemTypes>(
  system: TransitionSystem<T>,
  { state, edgeLabels }: LabeledState<T>,
  to: number,
  message: T["message"],
  refused: string[],
): readonly LabeledState<T>[] {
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
export const canonicalizeState = <T extends SystemTypes>(
  system: TransitionSystem<T>,
  state: StateOf<T>,
): StateOf<T> => listCanonicalForms(system, state)[0] ?? state;

/** Returns the canonical form of a state, followed by a second one if the choice is ambiguous. */
export function listCanonicalForms<T extends SystemTypes>(
  system: TransitionSystem<T>,
  state: StateOf<T>,
): readonly StateOf<T>[] {
  const { canonical } = system;
  if (canonical === null) return [state];
  const signatures = state.localStates.map((localState, processIndex) =>
    canonical.signature(processIndex, localState),
  );
  const relabeling = canonical.relabeling(signatures);
  if (relabeling === null) return [state];
  const relabelings = [relabeling];
  if (relabeling.alternative !== undefined) relabelings.push(relabeling.alternative);
  return relabelings.map((candidate) => applyRelabeling(state, candidate));
}

/** Relabels every component of a state and moves each local state to its new process index. */
export function applyRelabeling<LocalState, Shared>(
  { localStates, shared }: GlobalState<LocalState, Shared>,
  { apply, processIndexes, applyShared }: StateRelabeling<LocalState, Shared>,
): GlobalState<LocalState, Shared> {
  const relabeled = localStates.map((localState, processIndex) => apply(processIndex, localState));
  const permuted = relabeled.slice();
  processIndexes?.forEach((to, processIndex) => {
    permuted[to] = relabeled[processIndex] as LocalState;
  });
  return {
    localStates: permuted,
    shared: applyShared === undefined ? shared : applyShared(shared),
  };
}

/** Serializes a state. Two states are equal exactly when their keys are equal. */
export function globalStateKey<T extends SystemTypes>(
  system: TransitionSystem<T>,
  { localStates, shared }: StateOf<T>,
): string {
  return JSON.stringify([...localStates.map(system.localStateKey), system.sharedKey(shared)]);
}
