/**
 * Computes how long a cluster takes to stabilize while links stay cut. The network is synchronous,
 * and members tick once per round in a random order.
 */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { findWorstCasePath } from "../worst-case.ts";
import { flagBackwardReachable, flagStatesWithEdge, findSccsCached } from "../scc.ts";
import {
  RandomTickOrderExplorer,
  stableStateId,
  createTickTransitionTable,
} from "./random-tick-order.ts";
import type {
  StabilityPredicate,
  TickRoundGraph,
  TimersWithProbability,
} from "./random-tick-order.ts";
import { computeMeanTicks, computeQuantileTicks } from "./distribution.ts";
import type { TickDistribution } from "./distribution.ts";
import { canDeliverBetween, createTimerAbstraction, electionTimerOf } from "./timer-abstraction.ts";
import type { ClusterFactory, ElectionTimer } from "./timer-abstraction.ts";
import { isGraphFullyExplored } from "../paths.ts";
import type { Member } from "../../../model/cluster/member.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { quorumSize } from "../../../model/raft/node.ts";

export interface StabilizationTimes {
  /** The worst-case number of rounds until the last election, or null if unknown. */
  readonly worst: number | "unbounded" | null;
  /** The mean and the 99th percentile. They are null if unknown or infinite. */
  readonly meanTicks: number | null;
  readonly p99Ticks: number | null;
  /** The probability of never stabilizing. */
  readonly neverStableProbability: number;
  readonly states: number;
  /** Whether the search was complete. */
  readonly isComplete: boolean;
}

/** The state limit for estimating the mean when the worst case is unbounded. */
const statesForMean = 8_000;

export function computeStabilizationTimes(
  sized: ClusterFactory,
  electionTick: number,
  maxStates: number,
): StabilizationTimes {
  const cluster = sized(electionTick, "none");
  const [{ localStates }] = cluster.initial;
  const members = markUnreachableMembersDown(localStates);
  const up = [...members.keys()].filter((processIndex) => members[processIndex]?.up === true);
  const forms = createTimerAbstraction(sized, members);
  const turns = createTickTransitionTable(forms, cluster.processCount, cluster.rules);
  const search = new RandomTickOrderExplorer(
    forms,
    turns,
    createStabilityPredicate(forms.membersOf, turns.timerAt, cluster.rules),
    up,
  );
  search.begin(forms.formOf(members), startsOf(cluster, electionTick));
  for (let count = Math.min(statesForMean, maxStates); ; count = Math.min(2 * count, maxStates)) {
    search.expand(count);
    const { rounds, isWhole } = search;
    const worst = worstOf(rounds);
    if (!isWhole && worst !== "unbounded" && count < maxStates) continue;
    return {
      worst,
      ...timesOf(rounds),
      states: rounds.graph.states,
      isComplete: isGraphFullyExplored(rounds.graph),
    };
  }
}

/**
 * Lists the timer states of a healthy cluster at the end of a round, with their probabilities. They
 * vary with the tick order and the time since the leader's last quorum check.
 */
function startsOf(
  { initial: [{ localStates }], processCount }: ClusterTransitionSystem,
  electionTick: number,
): readonly TimersWithProbability[] {
  const timers = localStates.map(({ node }) => electionTimerOf(node));
  const leader = localStates.findIndex(({ node }) => node.role === "leader");
  return Array.from({ length: electionTick << processCount }, (_, i) => {
    const [sinceCount, after] = [i >> processCount, i & ((1 << processCount) - 1)];
    const isAfter = (processIndex: number): boolean => (after & (1 << processIndex)) !== 0;
    const later = timers.filter((_timer, processIndex) => isAfter(processIndex)).length;
    const orders = factorial(later) * factorial(processCount - 1 - later);
    const elapsedAt = (processIndex: number): number =>
      processIndex === leader ? sinceCount : isAfter(processIndex) ? 1 : 0;
    return {
      timers: timers.map((timer, processIndex) => ({ ...timer, elapsed: elapsedAt(processIndex) })),
      probability: isAfter(leader) ? 0 : orders / factorial(processCount) / electionTick,
    };
  }).filter(({ probability }) => probability > 0);
}

const factorial = (of: number): number => (of < 2 ? 1 : of * factorial(of - 1));

function worstOf({ graph, lengths }: TickRoundGraph): StabilizationTimes["worst"] {
  const weights = (_edge: number, source: number): number => lengths[source] as number;
  const found = findWorstCasePath(graph, { weights, until: null, endsWith: 0 });
  if (found.kind === "unbounded") return "unbounded";
  return isGraphFullyExplored(graph) ? found.worst : null;
}

/* The distribution: probability moves along the edges, round by round. */

const maxRounds = 10_000;
const negligible = 1e-12;
/** A mean is reported only if the truncated probability is at most this. */
const maxTruncatedProbability = 1e-3;

function timesOf(
  rounds: TickRoundGraph,
): Pick<StabilizationTimes, "meanTicks" | "p99Ticks" | "neverStableProbability"> {
  const found = distributionOf(rounds);
  const isSeen = found.truncatedProbability <= maxTruncatedProbability;
  return {
    meanTicks: computeMeanTicks(isSeen ? { ...found, truncatedProbability: 0 } : found),
    p99Ticks: computeQuantileTicks(found, 0.99),
    neverStableProbability: found.neverStableProbability,
  };
}

function distributionOf({ graph, lengths, probabilities }: TickRoundGraph): TickDistribution {
  const { states, starts, targets } = graph;
  const maySettle = findStatesThatMayStabilize(graph);
  const span = 1 + lengths.reduce((most, length) => Math.max(most, length), 0);
  const masses = Array.from({ length: span }, () => new Float64Array(states));
  const ended: number[] = [];
  (masses[0] as Float64Array)[0] = 1;
  let [moving, neverStableProbability, truncatedProbability] = [1, 0, 0];
  for (let round = 0; round < maxRounds && moving > negligible; round += 1) {
    const mass = masses[round % span] as Float64Array;
    for (let state = 0; state < states; state += 1) {
      const here = mass[state] as number;
      if (here === 0) continue;
      mass[state] = 0;
      const then = round + (lengths[state] as number);
      const next = masses[then % span] as Float64Array;
      for (let edge = starts[state] as number; edge < (starts[state + 1] as number); edge += 1) {
        const to = targets[edge] as number;
        const part = here * (probabilities[edge] as number);
        const isOpen = to < states && to !== stableStateId && maySettle[to] === 1;
        if (isOpen) next[to] = (next[to] as number) + part;
        else moving -= part;
        if (to === stableStateId) ended[then] = (ended[then] ?? 0) + part;
        else if (to >= states) truncatedProbability += part;
        else if (!isOpen) neverStableProbability += part;
      }
    }
  }
  const pairs = ended.flatMap((part, ticks): readonly (readonly [number, number])[] => [
    [ticks, part],
  ]);
  return {
    pairs,
    neverStableProbability,
    truncatedProbability: truncatedProbability + Math.max(0, moving),
  };
}

/** Flags the states that reach a stable or an unexplored state. */
function findStatesThatMayStabilize(graph: TickRoundGraph["graph"]): Uint8Array {
  const flags = flagStatesWithEdge(
    graph,
    0,
    (_marks, to) => to === stableStateId || to >= graph.states,
  );
  flagBackwardReachable(graph, findSccsCached(graph, 0), 0, flags);
  return flags;
}

/*
 * Which members could lead while links stay broken, and when a cluster is stable for good.
 *
 * With check-quorum, a cluster that starts with equal logs and takes no proposals settles if and only if
 * some member is linked both ways with a majority:
 *  - Only if: a member needs answers from a majority to be elected, and to go on leading.
 *  - If: let h have the latest log of all members that could lead. No other log is later, as the member
 *    that appended its last entry was elected, so it could lead. Without pre-vote, the timeouts may be such
 *    that all others expire in one round, those of members that reach h last, and then h's before theirs.
 *    Then no lease holds, h knows the highest term of all members linked with it, and they elect it. In
 *    every state this has some probability. With pre-vote nobody disturbs h: see the worst cases of
 *    `quorate links`.
 */

/** Returns the members that have two-way links to a majority, counting themselves. */
export const findQuorumConnectedMembers = (members: readonly Member[]): readonly number[] =>
  members.flatMap((_, processIndex) =>
    groupOf(members, processIndex).length >= quorumSize(members.length) ? [processIndex] : [],
  );

/** Marks as down the members that cannot influence any possible leader, even indirectly. */
export function markUnreachableMembersDown(members: readonly Member[]): readonly Member[] {
  const reached = new Set(findQuorumConnectedMembers(members));
  for (const from of reached) {
    for (const to of members.keys()) {
      if (canDeliverBetween(members, to, from)) reached.add(to);
    }
  }
  return members.map((member, processIndex) =>
    reached.has(processIndex) ? member : { ...member, up: false },
  );
}

/**
 * Creates a test for stability between ticks, when no message is in flight. A cluster is stable if
 * its leader has two-way links to a majority, and every member linked to it follows it and will not
 * time out before the next heartbeat. This condition is invariant:
 *
 * - A member ticks at most twice between heartbeats, so no follower times out and the leader passes
 *   every quorum check.
 * - With CheckQuorum, their leases ignore vote requests of a higher term, so no other member wins a
 *   majority.
 * - A member without a two-way link cannot respond to the leader, so it cannot report a higher
 *   term.
 */
export function createStabilityPredicate(
  membersOf: (form: number) => readonly Member[],
  timerAt: (code: number) => ElectionTimer,
  { electionTick }: RaftRules,
): StabilityPredicate {
  const known = new Map<number, Leading | null>();
  const leadingIn = (form: number): Leading | null => {
    const found = known.get(form);
    if (found !== undefined) return found;
    const computed = leadingOf(membersOf(form));
    known.set(form, computed);
    return computed;
  };
  return (form, codes, ticked) => {
    const found = leadingIn(form);
    if (found === null) return false;
    const { leader, followers, hasHeardQuorum } = found;
    const timerOf = (processIndex: number): ElectionTimer => timerAt(codes[processIndex] as number);
    const hasTicked = (processIndex: number): number => (ticked >> processIndex) & 1;
    const isHeard = hasHeardQuorum || timerOf(leader).elapsed + 1 < electionTick;
    return (
      isHeard &&
      followers.every((processIndex) => {
        const { elapsed, timeout } = timerOf(processIndex);
        const beforeHeartbeat = 1 - hasTicked(processIndex) + hasTicked(leader);
        return elapsed + beforeHeartbeat < timeout;
      })
    );
  };
}

interface Leading {
  readonly leader: number;
  readonly followers: readonly number[];
  readonly hasHeardQuorum: boolean;
}

/**
 * Returns the leader of a stable cluster of this form, provided that its members' timers allow it.
 */
function leadingOf(members: readonly Member[]): Leading | null {
  const quorum = quorumSize(members.length);
  for (const [leader, { up, node }] of members.entries()) {
    if (!up || node.role !== "leader") continue;
    const group = groupOf(members, leader);
    const followers = group.filter((processIndex) => processIndex !== leader);
    const isFollowed = followers.every((processIndex) => {
      const other = members[processIndex]?.node;
      return other?.role === "follower" && other.lead === node.id && other.term === node.term;
    });
    const isLatest = members.every(
      (other) => other.node.role !== "leader" || other.node.term <= node.term,
    );
    if (group.length < quorum || !isFollowed || !isLatest) continue;
    const heard = node.progress.filter(({ id, recentActive }) => id === node.id || recentActive);
    return { leader, followers, hasHeardQuorum: heard.length >= quorum };
  }
  return null;
}

/** Returns the members that are linked with this process both ways, itself included. */
const groupOf = (members: readonly Member[], processIndex: number): readonly number[] =>
  [...members.keys()].filter(
    (other) =>
      other === processIndex ||
      (canDeliverBetween(members, processIndex, other) &&
        canDeliverBetween(members, other, processIndex)),
  );
