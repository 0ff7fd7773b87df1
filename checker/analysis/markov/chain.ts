/** The rounds of the prompt schedule between canonical states, as a Markov chain. */

import type { Cluster } from "../../../model/cluster/system.ts";
import type { Member } from "../../../model/cluster/member.ts";
import { Interner } from "../../explore/interner.ts";
import { hasLeaderWithQuorum } from "../../properties/invariants.ts";
import { findStatesReaching } from "./distribution.ts";
import type { MarkovChain, MarkovTransition } from "./distribution.ts";
import { connectRestartedMembers, tickAndDeliverAll } from "./schedule.ts";
import type { TickOutcome } from "./schedule.ts";
import { memoizeByObject } from "../../../model/memoize.ts";

export interface MarkovChainBuilder {
  /** The chain in which members tick in this order of slots. `isCut`: some states were not followed. */
  readonly chain: (order: readonly number[]) => MarkovChain & { readonly isCut: boolean };
  /** The bounds that canonical forms hit; probabilities are then not exact. */
  readonly hits: () => readonly string[];
}

/** Each turn is computed once for all orders. A chain has at most `mostStates` states. */
export function createMarkovChainBuilder(cluster: Cluster, mostStates: number): MarkovChainBuilder {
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
        merged(
          reached.flatMap((way) => turnFrom(way.to, processIndex).map((next) => joined(way, next))),
        ),
      state === initial ? begun : [{ ...stay, to: state }],
    );
  const hasLeader = (state: number): boolean => hasLeaderWithQuorum(states.membersOf(state));
  return {
    chain: (order) => chainFrom(initial, mostStates, hasLeader, (state) => roundFrom(state, order)),
    hits: states.hits,
  };
}

const joined = (first: MarkovTransition, second: MarkovTransition): MarkovTransition => ({
  to: second.to,
  probability: first.probability * second.probability,
  elections: first.elections + second.elections,
  campaigns: first.campaigns + second.campaigns,
  stepDowns: first.stepDowns + second.stepDowns,
});

/** Outcomes that end in the same state are merged, unless only one has an election. */
function merged(ways: readonly MarkovTransition[]): readonly MarkovTransition[] {
  if (ways.length < 2) return ways;
  const byEnd = new Map<number, MarkovTransition>();
  for (const way of ways) {
    const end = way.to * 2 + (way.elections > 0 ? 1 : 0);
    const other = byEnd.get(end);
    byEnd.set(end, other === undefined ? way : averaged(other, way));
  }
  return [...byEnd.values()];
}

function averaged(one: MarkovTransition, other: MarkovTransition): MarkovTransition {
  const probability = one.probability + other.probability;
  const average = (count: "elections" | "campaigns" | "stepDowns"): number =>
    (one[count] * one.probability + other[count] * other.probability) / probability;
  return {
    to: one.to,
    probability,
    elections: average("elections"),
    campaigns: average("campaigns"),
    stepDowns: average("stepDowns"),
  };
}

/**
 * The chain of all states that rounds reach. A goal is a stable state: every state reachable from it has a
 * leader with its quorum, and no round from there on has an election or a deposition. Vain campaigns do not
 * count, as of a member that cannot reach the leader.
 */
function chainFrom(
  initial: number,
  mostStates: number,
  hasLeader: (state: number) => boolean,
  roundFrom: (state: number) => readonly MarkovTransition[],
): ReturnType<MarkovChainBuilder["chain"]> {
  const positions = new Map([[initial, 0]]);
  const states = [initial];
  const positionOf = (state: number): number => {
    const found = positions.get(state);
    if (found !== undefined) return found;
    positions.set(state, states.length);
    return states.push(state) - 1;
  };
  const transitions: (readonly MarkovTransition[])[] = [];
  for (let at = 0; at < Math.min(states.length, mostStates); at += 1) {
    const ways = roundFrom(states[at] ?? initial);
    transitions.push(ways.map((way) => ({ ...way, to: positionOf(way.to) })));
  }
  while (transitions.length < states.length) transitions.push([]);
  const isUnsettled = transitions.map((leaving, at) => {
    const isDisturbed = leaving.some(({ elections, stepDowns }) => elections + stepDowns > 0);
    return leaving.length === 0 || isDisturbed || !hasLeader(states[at] ?? initial);
  });
  const isGoal = findStatesReaching(transitions, isUnsettled).map((reaches) => !reaches);
  return { initial: 0, transitions, isGoal, isCut: states.length > mostStates };
}

export interface CanonicalStateTable {
  /** Of its canonical form. */
  readonly numberOf: (members: readonly Member[]) => number;
  readonly membersOf: (state: number) => readonly Member[];
  /** The bound that its canonical form hits, and all that any has hit. */
  readonly hitOf: (members: readonly Member[]) => string | null;
  readonly hits: () => readonly string[];
}

/** Canonical states, numbered as they are found. Equal members are the same object, with one number. */
export function createCanonicalStateTable({
  canonical,
  localStateKey,
}: Cluster): CanonicalStateTable {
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
