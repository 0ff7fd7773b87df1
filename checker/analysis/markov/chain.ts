/** The rounds of the synchronous schedule between canonical states, as a Markov chain. */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { Interner } from "../../explore/interner.ts";
import { hasLeaderWithQuorum } from "../../properties/invariants.ts";
import { flagStatesReachingTargets } from "./distribution.ts";
import type { MarkovChain, MarkovTransition } from "./distribution.ts";
import { connectRestartedMembers, tickAndDeliverAll } from "./schedule.ts";
import type { TickOutcome } from "./schedule.ts";
import { memoizeByObject } from "../../../model/memoize.ts";

export interface MarkovChainBuilder {
  /** Builds the chain for one tick order. `isCut` is set if the state limit truncated it. */
  readonly build: (order: readonly number[]) => MarkovChain & { readonly isTruncated: boolean };
  /** Returns the bounds that canonicalization hit. If there are any, probabilities are inexact. */
  readonly boundHits: () => readonly string[];
}

/** Creates a builder that shares tick outcomes between orders and limits the size of each chain. */
export function createMarkovChainBuilder(
  cluster: ClusterTransitionSystem,
  maxStates: number,
): MarkovChainBuilder {
  const states = createCanonicalStateTable(cluster);
  const numbered = (outcomes: readonly TickOutcome[]): readonly MarkovTransition[] =>
    outcomes.map(({ members, ...counted }) => ({ ...counted, to: states.numberOf(members) }));
  const turns = new Map<number, readonly MarkovTransition[]>();
  const turnFrom = (state: number, processIndex: number): readonly MarkovTransition[] => {
    const key = state * cluster.processCount + processIndex;
    const ways =
      turns.get(key) ?? numbered(tickAndDeliverAll(cluster, states.membersOf(state), processIndex));
    turns.set(key, ways);
    return ways;
  };
  const [{ localStates }] = cluster.initial;
  const initial = states.numberOf(localStates);
  const begun = numbered(connectRestartedMembers(cluster, localStates));
  const stay = { probability: 1, elections: 0, campaigns: 0, stepDowns: 0 };
  const roundFrom = (state: number, order: readonly number[]): readonly MarkovTransition[] =>
    order.reduce<readonly MarkovTransition[]>(
      (reached, processIndex) =>
        mergeTransitions(
          reached.flatMap((way) =>
            turnFrom(way.to, processIndex).map((next) => joinTransitions(way, next)),
          ),
        ),
      state === initial ? begun : [{ ...stay, to: state }],
    );
  const hasLeader = (state: number): boolean => hasLeaderWithQuorum(states.membersOf(state));
  return {
    build: (order) => chainFrom(initial, maxStates, hasLeader, (state) => roundFrom(state, order)),
    boundHits: states.hits,
  };
}

const joinTransitions = (first: MarkovTransition, second: MarkovTransition): MarkovTransition => ({
  to: second.to,
  probability: first.probability * second.probability,
  elections: first.elections + second.elections,
  campaigns: first.campaigns + second.campaigns,
  stepDowns: first.stepDowns + second.stepDowns,
});

/** Outcomes that end in the same state are merged, unless only one has an election. */
function mergeTransitions(ways: readonly MarkovTransition[]): readonly MarkovTransition[] {
  if (ways.length < 2) return ways;
  const byEnd = new Map<number, MarkovTransition>();
  for (const way of ways) {
    const end = way.to * 2 + (way.elections > 0 ? 1 : 0);
    const other = byEnd.get(end);
    byEnd.set(end, other === undefined ? way : averageTransitions(other, way));
  }
  return [...byEnd.values()];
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
 * Builds the chain of all reachable states. Its goals are the stable states, from which there is
 * always a leader with a quorum and no election or step-down. Failed campaigns do not end
 * stability.
 */
function chainFrom(
  initial: number,
  maxStates: number,
  hasLeader: (state: number) => boolean,
  roundFrom: (state: number) => readonly MarkovTransition[],
): ReturnType<MarkovChainBuilder["build"]> {
  const positions = new Map([[initial, 0]]);
  const states = [initial];
  const positionOf = (state: number): number => {
    const found = positions.get(state);
    if (found !== undefined) return found;
    positions.set(state, states.length);
    return states.push(state) - 1;
  };
  const transitions: (readonly MarkovTransition[])[] = [];
  for (let i = 0; i < Math.min(states.length, maxStates); i += 1) {
    const ways = roundFrom(states[i] ?? initial);
    transitions.push(ways.map((way) => ({ ...way, to: positionOf(way.to) })));
  }
  while (transitions.length < states.length) transitions.push([]);
  const isUnsettled = transitions.map((leaving, i) => {
    const isDisturbed = leaving.some(({ elections, stepDowns }) => elections + stepDowns > 0);
    return leaving.length === 0 || isDisturbed || !hasLeader(states[i] ?? initial);
  });
  const isGoal = flagStatesReachingTargets(transitions, isUnsettled).map((reaches) => !reaches);
  return { initial: 0, transitions, isGoal, isTruncated: states.length > maxStates };
}

export interface CanonicalStateTable {
  /** Returns the id of a state's canonical form. */
  readonly numberOf: (members: readonly Member[]) => number;
  readonly membersOf: (state: number) => readonly Member[];
  /**
   * Returns the bound that canonicalizing this state hits, or null. `hits` lists all such bounds.
   */
  readonly hitOf: (members: readonly Member[]) => string | null;
  readonly hits: () => readonly string[];
}

/**
 * Creates a table that numbers canonical states in order of discovery and interns their members.
 */
export function createCanonicalStateTable({
  canonical,
  localStateKey,
}: ClusterTransitionSystem): CanonicalStateTable {
  const members = new Interner(localStateKey);
  const states = new Interner((ids: readonly number[]) => ids.join(" "));
  const hits = new Set<string>();
  const idOf = memoizeByObject((member: Member) => members.idOf(member));
  const processIndexOf = ({ node }: Member): number => node.id - 1;
  const signatureOf = memoizeByObject(
    (member: Member) => canonical?.signature(processIndexOf(member), member) ?? "",
  );
  const relabellings = new Map<string, Relabelling>();
  const relabellingFor = (given: readonly Member[]): Relabelling => {
    const signatures = given.map(signatureOf);
    const key = signatures.join("|");
    const known = relabellings.get(key);
    if (known !== undefined) return known;
    const found = canonical?.relabelling(signatures) ?? null;
    if (found !== null && found.hit !== null) hits.add(found.hit);
    const apply =
      found === null
        ? (member: Member) => member
        : (member: Member) => found.apply(processIndexOf(member), member);
    const relabelling = { apply: memoizeByObject(apply), hit: found?.hit ?? null };
    relabellings.set(key, relabelling);
    return relabelling;
  };
  return {
    numberOf: (given) => states.idOf(given.map(relabellingFor(given).apply).map(idOf)),
    membersOf: (state) => states.valueOf(state).map((id) => members.valueOf(id)),
    hitOf: (given) => relabellingFor(given).hit,
    hits: () => [...hits].sort(),
  };
}

interface Relabelling {
  readonly apply: (member: Member) => Member;
  readonly hit: string | null;
}
