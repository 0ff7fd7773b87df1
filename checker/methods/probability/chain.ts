/**
 * Builds a Markov chain over canonical cluster states. Each step of the chain is one round, in
 * which every member ticks once (see schedule.ts).
 */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { Interner } from "../../explore/interner.ts";
import { hasLeaderWithQuorum } from "../../properties/invariants.ts";
import { flagStatesReachingTargets } from "./distribution.ts";
import type { MarkovChain, MarkovTransition } from "./distribution.ts";
import { applyRestartTickAdvance, tickAndDeliverAll } from "./schedule.ts";
import type { TickOutcome } from "./schedule.ts";
import { memoizeByObject } from "../../../model/memoize.ts";

/** Builds the Markov chains of one cluster, one for each order in which the members tick. */
export interface MarkovChainBuilder {
  /**
   * Builds the chain for one tick order. `isTruncated` is true if the chain exceeded the state
   * limit.
   */
  readonly build: (order: readonly number[]) => MarkovChain & { readonly isTruncated: boolean };
  /**
   * Returns the names of the model bounds that were exceeded while canonicalizing states. If there
   * are any, the probabilities are approximate.
   */
  readonly boundHits: () => readonly string[];
  /** Returns the message of the first panic in the chains built so far, or null. */
  readonly firstPanic: () => string | null;
}

/**
 * Creates a builder that expands at most `maxStates` states per chain. The outcomes of each tick
 * are cached and shared between the chains.
 *
 * @param throwIfAborted - Called before each state is expanded.
 */
export function createMarkovChainBuilder(
  cluster: ClusterTransitionSystem,
  maxStates: number,
  throwIfAborted?: () => void,
): MarkovChainBuilder {
  const states = createCanonicalStateTable(cluster);
  let firstPanic: string | null = null;
  const toTransitions = (outcomes: readonly TickOutcome[]): readonly MarkovTransition[] =>
    outcomes.map(({ members, ...counts }) => {
      firstPanic ??= members.find(({ panic }) => panic !== null)?.panic ?? null;
      return { ...counts, to: states.idOfState(members) };
    });
  const tickCache = new Map<number, readonly MarkovTransition[]>();
  const listTickTransitions = (
    state: number,
    processIndex: number,
  ): readonly MarkovTransition[] => {
    const key = state * cluster.processCount + processIndex;
    const transitions =
      tickCache.get(key) ??
      toTransitions(tickAndDeliverAll(cluster, states.membersOf(state), processIndex));
    tickCache.set(key, transitions);
    return transitions;
  };
  const [{ localStates }] = cluster.initial;
  const initial = states.idOfState(localStates);
  const initialTransitions = toTransitions(applyRestartTickAdvance(cluster, localStates));
  const noEvents = { probability: 1, elections: 0, campaigns: 0, stepDowns: 0 };
  const listRoundTransitions = (
    state: number,
    order: readonly number[],
  ): readonly MarkovTransition[] =>
    order.reduce<readonly MarkovTransition[]>(
      (reached, processIndex) =>
        mergeTransitions(
          reached.flatMap((transition) =>
            listTickTransitions(transition.to, processIndex).map((next) =>
              composeTransitions(transition, next),
            ),
          ),
        ),
      state === initial ? initialTransitions : [{ ...noEvents, to: state }],
    );
  const hasLeader = (state: number): boolean => hasLeaderWithQuorum(states.membersOf(state));
  return {
    build: (order) =>
      buildChain(initial, maxStates, hasLeader, (state) => {
        throwIfAborted?.();
        return listRoundTransitions(state, order);
      }),
    boundHits: states.boundHits,
    firstPanic: () => firstPanic,
  };
}

const composeTransitions = (
  first: MarkovTransition,
  second: MarkovTransition,
): MarkovTransition => ({
  to: second.to,
  probability: first.probability * second.probability,
  elections: first.elections + second.elections,
  campaigns: first.campaigns + second.campaigns,
  stepDowns: first.stepDowns + second.stepDowns,
});

/** Merges transitions that have the same target and agree on whether an election occurs. */
function mergeTransitions(transitions: readonly MarkovTransition[]): readonly MarkovTransition[] {
  if (transitions.length < 2) return transitions;
  const merged = new Map<number, MarkovTransition>();
  for (const transition of transitions) {
    const key = transition.to * 2 + (transition.elections > 0 ? 1 : 0);
    const existing = merged.get(key);
    merged.set(key, existing === undefined ? transition : averageTransitions(existing, transition));
  }
  return [...merged.values()];
}

function averageTransitions(a: MarkovTransition, b: MarkovTransition): MarkovTransition {
  const probability = a.probability + b.probability;
  const average = (count: "elections" | "campaigns" | "stepDowns"): number =>
    (a[count] * a.probability + b[count] * b.probability) / probability;
  return {
    to: a.to,
    probability,
    elections: average("elections"),
    campaigns: average("campaigns"),
    stepDowns: average("stepDowns"),
  };
}

/**
 * Builds the chain of all reachable states. The goal states are the stable ones, from which every
 * execution keeps a leader with a quorum and has no election or step-down. A state can be stable
 * even if failed campaigns follow it.
 */
function buildChain(
  initial: number,
  maxStates: number,
  hasLeader: (state: number) => boolean,
  listRoundTransitions: (state: number) => readonly MarkovTransition[],
): ReturnType<MarkovChainBuilder["build"]> {
  const positions = new Map([[initial, 0]]);
  const states = [initial];
  const positionOf = (state: number): number => {
    const existing = positions.get(state);
    if (existing !== undefined) return existing;
    positions.set(state, states.length);
    return states.push(state) - 1;
  };
  const transitions: (readonly MarkovTransition[])[] = [];
  for (let i = 0; i < Math.min(states.length, maxStates); i += 1) {
    const outgoing = listRoundTransitions(states[i]!);
    transitions.push(
      outgoing.map((transition) => ({ ...transition, to: positionOf(transition.to) })),
    );
  }
  while (transitions.length < states.length) transitions.push([]);
  const isUnstable = transitions.map((outgoing, i) => {
    const changesLeader = outgoing.some(({ elections, stepDowns }) => elections + stepDowns > 0);
    return outgoing.length === 0 || changesLeader || !hasLeader(states[i]!);
  });
  const isGoal = flagStatesReachingTargets(transitions, isUnstable).map((reaches) => !reaches);
  return { initial: 0, transitions, isGoal, isTruncated: states.length > maxStates };
}

interface CanonicalStateTable {
  /** Returns the ID of a state's canonical form. */
  readonly idOfState: (members: readonly Member[]) => number;
  readonly membersOf: (state: number) => readonly Member[];
  /** Returns the names of all bounds that have been exceeded so far. */
  readonly boundHits: () => readonly string[];
}

/**
 * Creates a table that numbers canonical states in order of discovery and interns their members.
 */
function createCanonicalStateTable({
  canonical,
  localStateKey,
}: ClusterTransitionSystem): CanonicalStateTable {
  const members = new Interner(localStateKey);
  const states = new Interner((ids: readonly number[]) => ids.join(" "));
  const boundHits = new Set<string>();
  const idOf = memoizeByObject((member: Member) => members.idOf(member));
  const processIndexOf = ({ node }: Member): number => node.id - 1;
  const signatureOf = memoizeByObject(
    (member: Member) => canonical?.signature(processIndexOf(member), member) ?? "",
  );
  const relabelings = new Map<string, MemberRelabeling>();
  const findRelabeling = (clusterMembers: readonly Member[]): MemberRelabeling => {
    const signatures = clusterMembers.map(signatureOf);
    const key = signatures.join("|");
    const cached = relabelings.get(key);
    if (cached !== undefined) return cached;
    const relabeling = canonical?.relabeling(signatures) ?? null;
    const boundHit = relabeling?.boundHit ?? null;
    if (boundHit !== null) boundHits.add(boundHit);
    const apply = (member: Member): Member =>
      relabeling === null ? member : relabeling.apply(processIndexOf(member), member);
    const memoized = memoizeByObject(apply);
    relabelings.set(key, memoized);
    return memoized;
  };
  return {
    idOfState: (clusterMembers) =>
      states.idOf(clusterMembers.map(findRelabeling(clusterMembers)).map(idOf)),
    membersOf: (state) => states.valueOf(state).map((id) => members.valueOf(id)),
    boundHits: () => [...boundHits].sort(),
  };
}

type MemberRelabeling = (member: Member) => Member;
