/** Converts paths of canonical states into concrete steps, for recording and replaying traces. */

import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";

import type { SearchConfig } from "../../model/cluster/config.ts";
import { createReducedCluster } from "../../model/reductions/compose.ts";
import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type { MemberTransition } from "../../model/cluster/member-transition.ts";
import type { Member } from "../../model/cluster/member.ts";
import { clusterSettingsOf } from "../../model/cluster/scenarios.ts";
import type { MemberIdentity } from "../../model/cluster/scenarios.ts";
import type { Trace } from "../../traces/schema/documents.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import type { StateMachine, MachineState, MachineStep } from "../../traces/trace/record.ts";
import {
  canonicalizeState,
  computeSuccessors,
  applyRelabelling,
  globalStateKey,
} from "../explore/successors.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";

const digitsOfHash = 12;

/** Creates an unreduced state machine, on which a replay may take any step of the model. */
export function createStateMachine(cluster: ClusterTransitionSystem): StateMachine {
  return {
    members: cluster.members,
    initial: cluster.initial[0],
    successors: (state) => listEnabledSteps(cluster, state).map(({ step }) => step),
    limitingBounds: (state) => computeSuccessors(cluster, state).refused,
    hashOf: (state) =>
      bytesToHex(sha256(utf8ToBytes(globalStateKey(cluster, state)))).slice(0, digitsOfHash),
    canonicalKey: (state) =>
      globalStateKey(cluster, canonicalizeState(cluster, withoutDead(cluster, state))),
  };
}

/**
 * Normalizes the state of permanently crashed members. Their terms and logs fall ever further
 * behind, so a livelock would otherwise never repeat a state.
 */
function withoutDead(
  cluster: ClusterTransitionSystem,
  { localStates, shared }: MachineState,
): MachineState {
  const alive = localStates.find(({ up }) => up);
  const isDead = (localState: Member, processIndex: number): boolean =>
    !localState.up && cluster.transitions(processIndex, localState).transitions.length === 0;
  if (alive === undefined || !localStates.some(isDead)) return { localStates, shared };
  const { term, commit, log } = alive.node;
  const buried = (localState: Member): Member => ({
    ...localState,
    node: { ...localState.node, term, commit, log },
  });
  return {
    localStates: localStates.map((localState, processIndex) =>
      isDead(localState, processIndex) ? buried(localState) : localState,
    ),
    shared,
  };
}

interface MarkedStep {
  readonly step: MachineStep;
  readonly edgeLabels: number;
}

export const listEnabledSteps = (
  cluster: ClusterTransitionSystem,
  state: MachineState,
): readonly MarkedStep[] =>
  computeSuccessors(cluster, state).steps.map(({ transition, edgeLabels, after }) => {
    // A cluster's transitions are member transitions, which also carry events and messages.
    const { action, events, sent } = transition as MemberTransition;
    return { step: { action, events, sent, after }, edgeLabels };
  });

/** Describes how a step or its target state violates a property, or returns null. */
export function checkStepViolation(
  cluster: ClusterTransitionSystem,
  { checkState, checkTransition }: ClusterInvariant,
  before: MachineState,
  after: MachineState,
): string | null {
  const localStates = after.localStates.map((localState, processIndex) =>
    cluster.observe(processIndex, localState),
  );
  const byState =
    checkState?.({ localStates, shared: cluster.observeShared(after.shared) }) ?? null;
  if (byState !== null || checkTransition === null) return byState;
  for (const [processIndex, seen] of localStates.entries()) {
    const earlier = before.localStates[processIndex];
    if (earlier === undefined || earlier === after.localStates[processIndex]) continue;
    const reason = checkTransition(cluster.observe(processIndex, earlier), seen);
    if (reason !== null) return reason;
  }
  return null;
}

/** Replaces numbers by names in a property's reason: "member 2 has" becomes "mn-1 has". */
export const substituteMemberNames = (text: string, members: readonly MemberIdentity[]): string =>
  text.replaceAll(
    /\bmember (\d+)\b/g,
    (whole, number: string) => members.find(({ node }) => node === Number(number))?.name ?? whole,
  );

type IsWanted = (before: MachineState, after: MachineState) => boolean;

/**
 * Finds concrete steps along a path of canonical states, given without its initial state.
 *
 * @param isLast - A condition that the last step must satisfy.
 * @returns Null if the path is spurious, which can happen only after a far gap (canonical.ts).
 */
export function concretizePath(
  cluster: ClusterTransitionSystem,
  states: readonly MachineState[],
  isLast: IsWanted = () => true,
): readonly MachineStep[] | null {
  const taken: MachineStep[] = [];
  let state: MachineState = cluster.initial[0];
  for (const [i, to] of states.entries()) {
    const from = state;
    const isArrival = isRepresentativeOf(cluster, to);
    const isWanted: IsWanted = i === states.length - 1 ? isLast : () => true;
    const found = listEnabledSteps(cluster, from).find(
      ({ step: { after } }) => isArrival(after) && isWanted(from, after),
    );
    if (found === undefined) return null;
    taken.push(found.step);
    state = found.step.after;
  }
  return taken;
}

/** The target and the labels of an edge. */
export interface PathEdge {
  readonly to: MachineState;
  readonly edgeLabels: number;
}

/**
 * Returns the concrete steps of each edge of a path, or null if the path is spurious. An abstract
 * state and its concrete state list their steps in the same order, so steps are matched by
 * position. An edge includes the ample deliveries that follow it (idle-members.ts).
 */
export function concretizeGraphPath(
  cluster: ClusterTransitionSystem,
  edges: readonly PathEdge[],
): readonly (readonly MachineStep[])[] | null {
  const real = cluster.unreduced ?? cluster;
  let state: MachineState = cluster.initial[0];
  let kept = canonicalizeState(cluster, state);
  const walked: MachineStep[][] = [];
  for (const { to, edgeLabels } of edges) {
    const target = globalStateKey(cluster, to);
    const isArrival = ({ after }: MachineStep): boolean =>
      globalStateKey(cluster, canonicalizeState(cluster, after)) === target;
    const taken: MachineStep[] = [];
    let at = listEnabledSteps(cluster, kept).findIndex(
      (step) => step.edgeLabels === edgeLabels && isArrival(step.step),
    );
    while (at !== -1) {
      const [found, alike] = [listEnabledSteps(real, state)[at], listEnabledSteps(real, kept)[at]];
      if (found === undefined || alike === undefined) break;
      taken.push(found.step);
      [state, kept] = [found.step.after, alike.step.after];
      at = real === cluster ? -1 : freeDelivery(real, kept);
    }
    if (taken.length === 0 || at !== -1) return null;
    kept = to;
    walked.push(taken);
  }
  return walked;
}

/** Returns the position of an ample step that has no message or shared effect, or -1. */
function freeDelivery(cluster: ClusterTransitionSystem, state: MachineState): number {
  const free = state.localStates.flatMap((localState, processIndex) => {
    const { transitions, ample } = cluster.transitions(processIndex, localState);
    const transition = ample === null ? undefined : transitions[ample];
    return transition !== undefined &&
      transition.sharedEffect === null &&
      transition.messages.length === 0
      ? [transition.action]
      : [];
  });
  return listEnabledSteps(cluster, state).findIndex(({ step }) =>
    isJsonEqual(step.action, free[0]),
  );
}

/**
 * Creates a test for whether `canonical` represents a state. It tries every permutation, because
 * members with equal sort keys may be in any order (symmetry.ts).
 */
function isRepresentativeOf(
  cluster: ClusterTransitionSystem,
  canonical: MachineState,
): (state: MachineState) => boolean {
  const target = globalStateKey(cluster, canonical);
  const targetSignatures = sortedSignatures(cluster, canonical);
  const symmetries = cluster.canonical?.symmetries ?? [];
  return (state) => {
    const form = canonicalizeState(cluster, state);
    if (globalStateKey(cluster, form) === target) return true;
    if (symmetries.length === 0 || sortedSignatures(cluster, form) !== targetSignatures)
      return false;
    return symmetries.some((renaming) => {
      const renamed = canonicalizeState(cluster, applyRelabelling(state, renaming));
      return globalStateKey(cluster, renamed) === target;
    });
  };
}

function sortedSignatures(
  { canonical }: ClusterTransitionSystem,
  { localStates }: MachineState,
): string {
  const signatures = localStates.map(
    (localState, processIndex) => canonical?.signature(processIndex, localState) ?? "",
  );
  return JSON.stringify(signatures.sort());
}

/** The fields of a trace that determine its state machine. */
export type TraceSetup = Pick<Trace, "variant" | "rules" | "scenarioSettings" | keyof SearchConfig>;

export const createClusterForTrace = ({
  variant,
  rules,
  scenarioSettings,
  network,
  bounds,
  reductions,
}: TraceSetup): ClusterTransitionSystem =>
  createReducedCluster(
    variant,
    { ...rules, ...clusterSettingsOf(scenarioSettings) },
    scenarioSettings,
    {
      network,
      bounds,
      reductions,
    },
  );
