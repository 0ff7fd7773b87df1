/**
 * Stable clusters: the leader stays forever. A progress search keeps one state for each such leader. A
 * safety search keeps the logs and messages, which may still change, and forgets the timers: no timeout
 * expires, and a lease only decides on pre-votes that nobody waits for (`reductions.abstraction`).
 *
 * A cluster is stable if one member leads at term T, every other one follows it at T or has a message from
 * it at T in flight, no restarted member has a tick advance pending, no message could raise a term above T, and
 *  - each follower hears from the leader before its timeout expires. From one heartbeat to the next it ticks
 *    at most `silence` times: clocks differ by at most `skew`, either way, and a message takes at most
 *    `delay` ticks. Each possible loss costs one more heartbeat;
 *  - the leader hears from a quorum before it checks. From one response of a member to the next it ticks at
 *    most `roundTrip` times.
 * Then no timeout expires, nobody campaigns, no term rises, and the leader stays. A message of a lower term
 * is ignored, or answered at T. A pre-vote changes no term; it matters only if a pre-candidate may still be
 * granted one. No term has two leaders (ElectionSafety).
 *
 * Nothing more may fail, so a budget that is left rules this out. applicability.ts lists the rules and faults for
 * which all this is argued.
 */

import { maxDelayTicks } from "../cluster/config.ts";
import { quorumSize } from "../raft/node.ts";
import { asIndex, noIndex, noNode, noTerm, asNodeId, asTerm } from "../raft/ids.ts";
import { isLogAtLeastAsUpToDate } from "../raft/log.ts";
import type { Message } from "../raft/message.ts";
import type { RaftRules } from "../raft/rules.ts";
import { createMember } from "../cluster/member.ts";
import type { InFlightMessage, Member } from "../cluster/member.ts";
import type { FaultBudgets, SearchConfig } from "../cluster/config.ts";
import { memoizeByString } from "../memoize.ts";
import {
  createFollowerNode,
  createLeaderNode,
  createReplicatingProgress,
} from "../cluster/scenarios.ts";

export interface StableLeaderReduction {
  /** Summarizes one member. Returns "" if its state rules out a stable cluster. */
  readonly localView: (member: Member) => string;
  /** Returns the leader, if the members' views show that the cluster is stable; otherwise null. */
  readonly findStableLeader: (localViews: readonly string[]) => number | null;
  /** Returns a member of the representative stable state for a leader. */
  readonly createRepresentativeMember: (processIndex: number, leader: number) => Member;
  /** Clears the timers of a stable cluster's member, for safety searches. */
  readonly withoutTimers: (member: Member) => Member;
}

interface LocalView {
  readonly id: number;
  readonly lead: number;
  readonly term: number;
  readonly isLeader: boolean;
  /** The members to which it may still grant a pre-vote. */
  readonly mayGrantTo: readonly number[];
  readonly isPreCandidate: boolean;
}

/** The longest times, in ticks, without a message from another member; see above. */
interface Network {
  readonly silence: number;
  readonly roundTrip: number;
  readonly delay: number;
  readonly loss: number;
}

/** Returns null if no cluster can be shown to be stable under this configuration. */
export function createStableLeaderReduction(
  rules: RaftRules,
  searchConfig: SearchConfig,
  budgets: FaultBudgets,
): StableLeaderReduction | null {
  const { skew, loss, dup } = searchConfig.network;
  const delay = maxDelayTicks(searchConfig.network);
  const isQuiet = dup === 0 && Object.values(budgets).every((budget) => budget === 0);
  if (!isQuiet || delay === null || skew === "async") return null;
  const silence = 2 * skew + delay + rules.heartbeatTick * (1 + loss) - 1;
  const network = { silence, roundTrip: silence + delay, delay, loss };
  if (network.silence >= rules.electionTick || network.roundTrip > rules.electionTick) return null;
  const read = memoizeByString((text) => JSON.parse(text) as LocalView);
  return {
    localView: (member) => {
      const found = localViewOf(member, network, rules);
      return found === null ? "" : JSON.stringify(found);
    },
    findStableLeader: (texts) => (texts.includes("") ? null : leaderOf(texts.map(read))),
    createRepresentativeMember: (processIndex, leader) =>
      settledMember(processIndex, leader, rules),
    withoutTimers: (member) => withoutTimers(member, rules),
  };
}

/** Returns the agreed leader, or null if a pre-candidate may still be granted a pre-vote. */
function leaderOf(localViews: readonly LocalView[]): number | null {
  const leader = localViews.find(({ isLeader }) => isLeader);
  if (leader === undefined) return null;
  const isShared = localViews.every(
    ({ lead, term: at }) => lead === leader.id && at === leader.term,
  );
  const granted = localViews.flatMap(({ mayGrantTo }) => mayGrantTo);
  const mayCampaign = localViews.some(
    ({ id, isPreCandidate }) => isPreCandidate && granted.includes(id),
  );
  return isShared && !mayCampaign ? leader.id : null;
}

/** Summarizes one member, or returns null if its state rules out a stable cluster. */
function localViewOf(member: Member, network: Network, rules: RaftRules): LocalView | null {
  const { node, up, isolated, pendingAdvanceTicks, advancing, inbox } = member;
  if (!up || isolated || pendingAdvanceTicks > 0 || advancing) return null;
  const leaderMessage = node.role === "leader" ? null : leaderMessageTo(member);
  const { term: leaderTerm, from: lead } = leaderMessage?.message ?? {
    term: node.term,
    from: node.lead,
  };
  const isHarmless = inbox.every(({ message }) => raisesNothing(message, leaderTerm));
  const stays =
    node.role === "leader"
      ? keepsQuorum(member, network, rules)
      : leaderMessage === null
        ? followsInTime(member, network)
        : hearsInTime(member, leaderMessage, network);
  if (lead === noNode || !isHarmless || !stays) return null;
  const isFollowing = node.term === leaderTerm && node.lead === lead;
  const mayGrantTo = inbox
    .filter(({ message }) => message.type === "MsgPreVote" && message.from !== lead)
    .filter((envelope) => !isFollowing || mayGrant(member, envelope, network, rules))
    .map(({ message }) => message.from);
  return {
    id: node.id,
    lead,
    term: leaderTerm,
    isLeader: node.role === "leader",
    mayGrantTo: [...new Set(mayGrantTo)],
    isPreCandidate: node.role === "preCandidate",
  };
}

/** Tests whether the leader will pass its quorum checks. */
const keepsQuorum = ({ node }: Member, { roundTrip }: Network, rules: RaftRules): boolean =>
  !rules.checkQuorum ||
  roundTrip < rules.electionTick ||
  node.progress.filter((peer) => peer.id === node.id || peer.recentActive).length >=
    quorumSize(rules.members.length);

/** Tests whether a follower's timeout exceeds the longest gap between heartbeats. */
const followsInTime = ({ node }: Member, { silence }: Network): boolean =>
  node.role === "follower" &&
  node.lead !== node.id &&
  node.electionElapsed + silence < node.timeout;

/**
 * Tests whether the leader's message arrives before the member times out or wins an older election.
 */
function hearsInTime(
  { node, inbox }: Member,
  leaderMessage: InFlightMessage,
  network: Network,
): boolean {
  const leaderTerm = leaderMessage.message.term;
  const wait = network.loss > 0 ? network.silence : network.delay - leaderMessage.age;
  const mayWin =
    node.term < leaderTerm && inbox.some((message) => isOfOldElection(message.message, leaderTerm));
  const isGranted = inbox.some((message) => isGrant(message.message));
  const mayCampaign = node.role === "preCandidate" && isGranted;
  return node.electionElapsed + wait < node.timeout && !mayWin && !mayCampaign;
}

/**
 * Returns the oldest message in flight from the latest leader, which makes or keeps this member a
 * follower.
 */
function leaderMessageTo({ node, inbox }: Member): InFlightMessage | null {
  let found: InFlightMessage | null = null;
  for (const envelope of inbox) {
    const { type, term: at } = envelope.message;
    if ((type !== "MsgApp" && type !== "MsgHeartbeat") || at < node.term) continue;
    const latest = found?.message.term ?? noTerm;
    if (at > latest || (at === latest && envelope.age > (found?.age ?? 0))) found = envelope;
  }
  return found;
}

/** Tests for a vote that may still decide an election of an earlier term. */
const isOfOldElection = ({ type, term: at, reject }: Message, latest: number): boolean =>
  at < latest && (type === "MsgVote" || (type === "MsgVoteResp" && !reject));

const isGrant = ({ type, reject }: Message): boolean => type === "MsgPreVoteResp" && !reject;

/** Tests that a message can neither raise a term above `own` nor start a campaign. */
function raisesNothing(message: Message, own: number): boolean {
  const { type, term: at } = message;
  if (type === "MsgProp" || type === "MsgTransferLeader" || type === "MsgTimeoutNow") return false;
  return at <= own || type === "MsgPreVote" || isGrant(message);
}

/** Tests whether the current leader or its follower may grant this pre-vote. */
function mayGrant(
  { node }: Member,
  { message, age }: InFlightMessage,
  { delay }: Network,
  rules: RaftRules,
): boolean {
  if (message.term < node.term || !isLogAtLeastAsUpToDate(node.log, message.logTerm, message.index))
    return false;
  if (message.term === node.term) return node.vote === noNode || node.vote === message.from;
  const isInLease =
    node.role === "leader" || node.electionElapsed + delay - age < rules.electionTick;
  return !(rules.checkQuorum && isInLease);
}

/** Clears the timers. An impossibly long timeout marks the member as part of a stable cluster. */
function withoutTimers(member: Member, rules: RaftRules): Member {
  const { node } = member;
  const progress = node.progress.map((peer) => ({ ...peer, recentActive: true }));
  const timer = { electionElapsed: 0, timeout: 2 * rules.electionTick, timeoutOpen: false };
  return { ...member, node: { ...node, ...timer, progress } };
}

/** Tests for the marker that `withoutTimers` sets. */
export const isInStableCluster = ({ node }: Member, { electionTick }: RaftRules): boolean =>
  node.timeout === 2 * electionTick;

function settledMember(processIndex: number, leader: number, rules: RaftRules): Member {
  const [id, lead, last] = [asNodeId(processIndex + 1), asNodeId(leader), asIndex(1)];
  const log = { base: { term: noTerm, last: noIndex }, runs: [{ term: asTerm(1), last }] };
  if (id !== lead) return createMember(createFollowerNode(id, asTerm(1), lead, log, last, rules));
  return createMember(
    createLeaderNode(
      id,
      asTerm(1),
      log,
      last,
      (peer) => createReplicatingProgress(peer, last, true),
      rules,
    ),
  );
}
