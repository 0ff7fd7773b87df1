/**
 * Computes how long a cluster takes to stabilize while some links stay broken. The network is
 * synchronous, and time advances in tick rounds, in which every member ticks once in a random
 * order.
 */

import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { findWorstCasePath } from "../worst-case.ts";
import { propagateFlagsToPredecessors, flagStatesWithEdge, findSccsCached } from "../scc.ts";
import {
  RandomTickOrderExplorer,
  mergedStableStatesId,
  createTickTransitionTable,
} from "./random-tick-order.ts";
import type {
  StableClusterPredicate,
  TickRoundGraph,
  ElectionTimersRoundOutcome,
} from "./random-tick-order.ts";
import { computeMeanTicks, computeQuantileTicks } from "./distribution.ts";
import type { SparseRecoveryDistribution } from "./distribution.ts";
import {
  canDeliverBetween,
  createUntimedStateSpace,
  electionTimerOf,
} from "./timer-abstraction.ts";
import type { ClusterForTimeoutFactory, ElectionTimerState } from "./timer-abstraction.ts";
import { isGraphFullyExplored } from "../paths.ts";
import type { Member } from "../../../model/cluster/member.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { quorumSize } from "../../../model/raft/node.ts";

/** Statistics of the time that a cluster with broken links needs to reach a stable leader. */
interface StabilizationTimes {
  /** The worst-case number of ticks until the cluster is stable, or null if it is unknown. */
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

/** The state limit of the first attempt. Each further attempt doubles the limit. */
const initialStateLimit = 8_000;

/**
 * Explores a cluster whose links have just broken, doubling the state limit up to `maxStates` until
 * the graph is complete or the worst case is known to be unbounded.
 */
export function computeLinkFailureRecoveryTimes(
  createCluster: ClusterForTimeoutFactory,
  electionTick: number,
  maxStates: number,
): StabilizationTimes {
  const cluster = createCluster(electionTick, "none");
  const [{ localStates }] = cluster.initial;
  const members = markMembersCutOffFromQuorumDown(localStates);
  const up = [...members.keys()].filter((processIndex) => members[processIndex]?.up === true);
  const abstraction = createUntimedStateSpace(createCluster, members);
  const tickTable = createTickTransitionTable(abstraction, cluster.processCount, cluster.rules);
  const search = new RandomTickOrderExplorer(
    abstraction,
    tickTable,
    createStabilityPredicate(abstraction.membersOf, tickTable.timerAt, cluster.rules),
    up,
  );
  search.initialize(abstraction.untimedIdOf(members), listInitialTimers(cluster, electionTick));
  for (
    let stateLimit = Math.min(initialStateLimit, maxStates);
    ;
    stateLimit = Math.min(2 * stateLimit, maxStates)
  ) {
    search.expand(stateLimit);
    const { rounds, isComplete } = search;
    const worst = findWorstCaseTicks(rounds);
    if (!isComplete && worst !== "unbounded" && stateLimit < maxStates) continue;
    return {
      worst,
      ...summarizeDistribution(rounds),
      states: rounds.graph.states,
      isComplete: isGraphFullyExplored(rounds.graph),
    };
  }
}

/**
 * Lists the timer states of a healthy cluster at the end of a tick round, with their probabilities.
 * The timer states depend on the order in which the members ticked and on the time since the
 * leader's last quorum check.
 */
function listInitialTimers(
  { initial: [{ localStates }], processCount }: ClusterTransitionSystem,
  electionTick: number,
): readonly ElectionTimersRoundOutcome[] {
  const timers = localStates.map(({ node }) => electionTimerOf(node));
  const leader = localStates.findIndex(({ node }) => node.role === "leader");
  return Array.from({ length: electionTick << processCount }, (_, i) => {
    const [sinceQuorumCheck, afterLeaderMask] = [i >> processCount, i & ((1 << processCount) - 1)];
    const tickedAfterLeader = (processIndex: number): boolean =>
      (afterLeaderMask & (1 << processIndex)) !== 0;
    const afterLeaderCount = timers.filter((_timer, processIndex) =>
      tickedAfterLeader(processIndex),
    ).length;
    const orders = factorial(afterLeaderCount) * factorial(processCount - 1 - afterLeaderCount);
    const elapsedAt = (processIndex: number): number =>
      processIndex === leader ? sinceQuorumCheck : Number(tickedAfterLeader(processIndex));
    return {
      timers: timers.map((timer, processIndex) => ({ ...timer, elapsed: elapsedAt(processIndex) })),
      probability: tickedAfterLeader(leader) ? 0 : orders / factorial(processCount) / electionTick,
    };
  }).filter(({ probability }) => probability > 0);
}

const factorial = (n: number): number => (n < 2 ? 1 : n * factorial(n - 1));

function findWorstCaseTicks({ graph, lengths }: TickRoundGraph): StabilizationTimes["worst"] {
  const weights = (_edge: number, source: number): number => lengths[source]!;
  const result = findWorstCasePath(graph, { weights, until: null, endsWith: 0 });
  if (result.kind === "unbounded") return "unbounded";
  return isGraphFullyExplored(graph) ? result.worst : null;
}

const maxRounds = 10_000;
const negligibleProbability = 1e-12;
/**
 * The mean ignores executions that were not followed to their end. If their total probability
 * exceeds this value, the mean would be misleading and is not reported.
 */
const maxTruncatedProbability = 1e-3;

function summarizeDistribution(
  rounds: TickRoundGraph,
): Pick<StabilizationTimes, "meanTicks" | "p99Ticks" | "neverStableProbability"> {
  const distribution = computeDistribution(rounds);
  const isTruncationNegligible = distribution.truncatedProbability <= maxTruncatedProbability;
  return {
    meanTicks: computeMeanTicks(
      isTruncationNegligible ? { ...distribution, truncatedProbability: 0 } : distribution,
    ),
    p99Ticks: computeQuantileTicks(distribution, 0.99),
    neverStableProbability: distribution.neverStableProbability,
  };
}

/**
 * Propagates probability along the edges, one tick round at a time, until it reaches a stable
 * state, an unexplored state, or a state that cannot stabilize.
 */
function computeDistribution({
  graph,
  lengths,
  probabilities,
}: TickRoundGraph): SparseRecoveryDistribution {
  const { states, starts, targets } = graph;
  const mayStabilize = findStatesThatMayStabilize(graph);
  const span = 1 + lengths.reduce((max, length) => Math.max(max, length), 0);
  const masses = Array.from({ length: span }, () => new Float64Array(states));
  const stabilizedAt: number[] = [];
  (masses[0] as Float64Array)[0] = 1;
  let [unabsorbed, neverStableProbability, truncatedProbability] = [1, 0, 0];
  for (let round = 0; round < maxRounds && unabsorbed > negligibleProbability; round += 1) {
    const mass = masses[round % span] as Float64Array;
    for (let state = 0; state < states; state += 1) {
      const stateMass = mass[state]!;
      if (stateMass === 0) continue;
      mass[state] = 0;
      const arrivalRound = round + lengths[state]!;
      const next = masses[arrivalRound % span] as Float64Array;
      for (let edge = starts[state]!; edge < starts[state + 1]!; edge += 1) {
        const to = targets[edge]!;
        const flow = stateMass * probabilities[edge]!;
        const isTransient = to < states && to !== mergedStableStatesId && mayStabilize[to] === 1;
        if (isTransient) next[to] = next[to]! + flow;
        else unabsorbed -= flow;
        if (to === mergedStableStatesId)
          stabilizedAt[arrivalRound] = (stabilizedAt[arrivalRound] ?? 0) + flow;
        else if (to >= states) truncatedProbability += flow;
        else if (!isTransient) neverStableProbability += flow;
      }
    }
  }
  const pairs = stabilizedAt.flatMap((flow, ticks): readonly (readonly [number, number])[] => [
    [ticks, flow],
  ]);
  return {
    pairs,
    neverStableProbability,
    truncatedProbability: truncatedProbability + Math.max(0, unabsorbed),
  };
}

/** Flags the states that can reach a stable or an unexplored state. */
function findStatesThatMayStabilize(graph: TickRoundGraph["graph"]): Uint8Array {
  const flags = flagStatesWithEdge(
    graph,
    0,
    (_labels, to) => to === mergedStableStatesId || to >= graph.states,
  );
  propagateFlagsToPredecessors(graph, findSccsCached(graph, 0), 0, flags);
  return flags;
}

/*
 * With CheckQuorum, a cluster that starts with equal logs and receives no proposals stabilizes if
 * and only if some member has two-way links to a majority.
 *
 * - Only if: a member needs responses from a majority both to be elected and to remain leader.
 * - If: among the members that have two-way links to a majority, let h be the one with the most
 *   up-to-date log. No other log is more up to date, because the last entry of any log was appended
 *   by an elected leader, and only those members can be elected. Without PreVote, the following
 *   sequence has a positive probability in every state. First, all members except h time out in the
 *   same tick round, with h's neighbors timing out last. Then h times out before any of them times
 *   out again. At that point no lease is active and h knows the highest term among its neighbors,
 *   so they elect it. With PreVote, no member disrupts h. The PreVote case is not proved, but is
 *   supported by the finite worst cases that `quorate links` computes.
 */

/** Returns the members that have two-way links to a majority, counting themselves. */
export const findQuorumConnectedMembers = (members: readonly Member[]): readonly number[] =>
  members.flatMap((_, processIndex) =>
    listTwoWayNeighbors(members, processIndex).length >= quorumSize(members.length)
      ? [processIndex]
      : [],
  );

/** Marks a member as down if its messages cannot reach any possible leader, even indirectly. */
export function markMembersCutOffFromQuorumDown(members: readonly Member[]): readonly Member[] {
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
 * its leader has two-way links to a majority, and every member that has a two-way link to the
 * leader follows it and will not time out before the next heartbeat. Once this condition holds, it
 * holds forever:
 *
 * - A member ticks at most twice between heartbeats, so no follower times out and the leader passes
 *   every quorum check.
 * - With CheckQuorum, the followers' leases make them ignore vote requests with a higher term, so
 *   no other member wins a majority.
 * - A member without a two-way link to the leader cannot respond to it, and therefore cannot tell
 *   it about a higher term.
 */
export function createStabilityPredicate(
  membersOf: (untimed: number) => readonly Member[],
  timerAt: (code: number) => ElectionTimerState,
  { electionTick }: RaftRules,
): StableClusterPredicate {
  const cache = new Map<number, LeaderGroup | null>();
  const leaderGroupOf = (untimed: number): LeaderGroup | null => {
    const cached = cache.get(untimed);
    if (cached !== undefined) return cached;
    const computed = findLeaderGroup(membersOf(untimed));
    cache.set(untimed, computed);
    return computed;
  };
  return (untimed, codes, ticked) => {
    const group = leaderGroupOf(untimed);
    if (group === null) return false;
    const { leader, followers, hasActiveQuorum } = group;
    const timerOf = (processIndex: number): ElectionTimerState => timerAt(codes[processIndex]!);
    const hasTicked = (processIndex: number): number => (ticked >> processIndex) & 1;
    const passesQuorumCheck = hasActiveQuorum || timerOf(leader).elapsed + 1 < electionTick;
    return (
      passesQuorumCheck &&
      followers.every((processIndex) => {
        const { elapsed, timeout } = timerOf(processIndex);
        const beforeHeartbeat = 1 - hasTicked(processIndex) + hasTicked(leader);
        return elapsed + beforeHeartbeat < timeout;
      })
    );
  };
}

interface LeaderGroup {
  readonly leader: number;
  readonly followers: readonly number[];
  readonly hasActiveQuorum: boolean;
}

/**
 * Returns the leader and its followers if the members satisfy the stability conditions that do not
 * involve timers, and otherwise null.
 */
function findLeaderGroup(members: readonly Member[]): LeaderGroup | null {
  const quorum = quorumSize(members.length);
  for (const [leader, { up, node }] of members.entries()) {
    if (!up || node.role !== "leader") continue;
    const group = listTwoWayNeighbors(members, leader);
    const followers = group.filter((processIndex) => processIndex !== leader);
    const isFollowed = followers.every((processIndex) => {
      const peer = members[processIndex]?.node;
      return peer?.role === "follower" && peer.lead === node.id && peer.term === node.term;
    });
    const hasHighestTerm = members.every(
      (peer) => peer.node.role !== "leader" || peer.node.term <= node.term,
    );
    if (group.length < quorum || !isFollowed || !hasHighestTerm) continue;
    const active = node.progress.filter(({ id, recentActive }) => id === node.id || recentActive);
    return { leader, followers, hasActiveQuorum: active.length >= quorum };
  }
  return null;
}

/** Returns a member and the members to which it has a two-way link. */
const listTwoWayNeighbors = (members: readonly Member[], processIndex: number): readonly number[] =>
  [...members.keys()].filter(
    (peer) =>
      peer === processIndex ||
      (canDeliverBetween(members, processIndex, peer) &&
        canDeliverBetween(members, peer, processIndex)),
  );
