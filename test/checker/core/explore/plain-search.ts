/**
 * The definition of the search: a breadth-first loop over whole states. bfs.ts finds the same states
 * much faster, by interning and caching, and the tests compare the two on random systems. This one
 * checks no invariant, and ignores a system's `StepSelection`.
 */

import {
  listCanonicalForms,
  computeSuccessors,
  applyTransition,
  type StateSuccessors,
} from "#model/system/successors.ts";
import type { GlobalState, Transition, TransitionSystem } from "#model/system/transition-system.ts";

/**
 * Computes the successors of a state under partial-order reduction. Uses the ample transition of
 * the first process that has one, or all transitions if no process does.
 */
export function computeReducedSuccessors<LocalState, Shared, Step extends Transition<LocalState>>(
  system: TransitionSystem<LocalState, Shared, Step>,
  state: GlobalState<LocalState, Shared>,
): StateSuccessors<LocalState, Shared, Step> {
  for (const [processIndex, localState] of state.localStates.entries()) {
    const { transitions, ample } = system.transitions(processIndex, localState);
    const transition = ample === null ? undefined : transitions[ample];
    if (transition === undefined) continue;
    const refused: string[] = [];
    const steps = applyTransition(system, state, processIndex, transition, refused);
    if (steps.length > 0) return { steps, refused };
    // A bound prevented the ample transition, so the state must be expanded fully.
    const all = computeSuccessors(system, state);
    return { steps: all.steps, refused: [...refused, ...all.refused] };
  }
  return computeSuccessors(system, state);
}

export interface PlainSearchResult {
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
  /** The number of transitions that each bound prevented, by the name of the bound. */
  readonly refused: Readonly<Record<string, number>>;
  /** The minimum depth of each state, by key. */
  readonly depths: ReadonlyMap<string, number>;
}

/** Runs a breadth-first search to completion. It is only fast enough for small systems. */
export function runPlainSearch<LocalState, Shared>(
  system: TransitionSystem<LocalState, Shared>,
): PlainSearchResult {
  const depths = new Map<string, number>();
  const refused: Record<string, number> = {};
  let discovered: GlobalState<LocalState, Shared>[] = [];
  let transitions = 0;
  function visit(state: GlobalState<LocalState, Shared>, depth: number): void {
    for (const form of listCanonicalForms(system, state)) {
      if (depth > 0) transitions += 1;
      const key = globalStateKey(system, form);
      if (depths.has(key)) continue;
      depths.set(key, depth);
      discovered.push(form);
    }
  }
  for (const state of system.initial) visit(state, 0);
  let depth = 0;
  while (discovered.length > 0) {
    const level = discovered;
    discovered = [];
    for (const state of level) {
      const successors = computeReducedSuccessors(system, state);
      for (const name of successors.refused) refused[name] = (refused[name] ?? 0) + 1;
      for (const { after } of successors.steps) visit(after, depth + 1);
    }
    if (discovered.length > 0) depth += 1;
  }
  return { states: depths.size, transitions, depth, refused, depths };
}

/** Serializes a state. Two states are equal exactly when their keys are equal. */
export function globalStateKey<LocalState, Shared>(
  system: TransitionSystem<LocalState, Shared>,
  { localStates, shared }: GlobalState<LocalState, Shared>,
): string {
  return JSON.stringify([...localStates.map(system.localStateKey), system.sharedKey(shared)]);
}
