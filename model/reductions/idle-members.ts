/**
 * The idle-member abstraction, which merges states that differ only in the timers of waiting
 * members or in the order of deliveries. It is used in safety searches (`reductions.abstraction`).
 * Any counterexample is confirmed by a second search without the abstraction.
 *
 *  1. An ample delivery (one that partial-order.ts allows to be explored alone) is taken
 *     immediately, as part of the step that enables it. It would be the only successor of the
 *     intermediate state, and no property can observe that state.
 *  2. A randomized timeout may last `electionTick` ticks or any longer time, whereas etcd's
 *     timeouts are shorter than `2 * electionTick`. This over-approximation includes all of etcd's
 *     executions, and no safety property reads a timer. The second search uses etcd's timeouts, so
 *     it rejects a violation that needs a longer one.
 *  3. A member without a known leader reads its timer only when it ticks. If every message arrives
 *     before the next tick, then a message in flight that has a higher term, or comes from the
 *     leader of the member's term, resets the timer before the member reads it.
 *  4. With PreVote, a member is *stale* if it knows no leader, its log is a proper prefix of every
 *     other log, and no append in flight can change that. It is granted no pre-vote until a leader
 *     appends to its log, so it cannot raise the term. Its requests do not change other members. A
 *     rejection can change only the stale member itself, through a higher term. No member has a
 *     higher term yet, and any member that later enters a higher term also sends the stale member a
 *     vote request, which arrives before the next tick. The stale member's timer can therefore be
 *     treated as never expiring.
 *  5. In a stable cluster (stable-leader.ts), the leader's log no longer grows, and no other log is
 *     replicated. It is therefore enough to deliver messages in one order, before time passes.
 *     The order affects the time at which members learn the commit index, but not how entries are
 *     replaced: deliveries to different members commute, and the leader tracks each follower
 *     separately. Commit indexes only grow, so a violation at a lower commit index persists at a
 *     higher one. If two logs conflict, one of them conflicts with the leader's log, or did so when
 *     the cluster became stable.
 *
 * A progress search, which checks liveness and worst-case bounds, uses only item 1 and an exact
 * form of item 3 (`clearIrrelevantTimer`).
 *
 * The preconditions are those of stable-leader.ts: every fault budget is zero, no mutation
 * (injected bug) is active, and there are no link faults.
 */

import { getMaxMessageDelayTicks } from "../cluster/config.ts";
import { createTimeoutWithLowerBound } from "../raft/election.ts";
import { createMessage } from "../raft/message.ts";
import type { Message } from "../raft/message.ts";
import { lastIndex, lastTerm, termAt } from "../raft/log.ts";
import type { RaftLog } from "../raft/node.ts";
import { voterQuorumSize } from "../raft/membership.ts";
import { asLogIndex, noIndex, noNode, noTerm, asTerm } from "../raft/ids.ts";
import { createNode } from "../raft/restart.ts";
import type { RaftRules } from "../raft/rules.ts";
import { stepNode } from "../raft/step.ts";
import type { Member } from "../cluster/member.ts";
import type { EnabledMemberTransitions } from "../cluster/system.ts";
import type { SearchConfig } from "../cluster/config.ts";
import { isInStableCluster } from "./stable-leader.ts";

/** Returns a memoized function that takes a member's ample deliveries until none is left. */
export function createAmpleDeliveryRunner(
  listTransitions: (processIndex: number, member: Member) => EnabledMemberTransitions,
  keyOf: (member: Member) => string,
): (processIndex: number, member: Member) => Member {
  const cache = new Map<string, Member>();
  return (processIndex, member) => {
    const visitedKeys: string[] = [];
    let current = member;
    for (;;) {
      const key = `${processIndex} ${keyOf(current)}`;
      const cached = cache.get(key);
      if (cached !== undefined) {
        current = cached;
        break;
      }
      visitedKeys.push(key);
      const { transitions, ample } = listTransitions(processIndex, current);
      const transition = ample === null ? undefined : transitions[ample];
      if (
        transition === undefined ||
        transition.sharedEffect !== null ||
        transition.messages.length > 0
      )
        break;
      current = transition.localState;
    }
    for (const key of visitedKeys) cache.set(key, current);
    return current;
  };
}

/** Tests whether every message arrives before its receiver's next tick. */
export const deliversBeforeNextTick = ({ network }: SearchConfig): boolean =>
  getMaxMessageDelayTicks(network) === 0 && network.loss === 0;

/** Discards the drawn timeout, and resets a timer that a message in flight is certain to reset. */
export function abstractTimerForSafetySearch(
  member: Member,
  rules: RaftRules,
  searchConfig: SearchConfig,
): Member {
  const { node, up, pendingAdvanceTicks, advancing, inbox } = member;
  if (
    !up ||
    node.role === "leader" ||
    pendingAdvanceTicks > 0 ||
    advancing ||
    isInStableCluster(member, rules)
  )
    return member;
  const resetsTimer =
    deliversBeforeNextTick(searchConfig) &&
    node.lead === noNode &&
    inbox.some((message) => willResetTimer(message.message, node.term));
  const electionElapsed = resetsTimer ? 0 : Math.min(node.electionElapsed, rules.electionTick);
  const { timeout, timeoutOpen } = createTimeoutWithLowerBound(rules.electionTick, rules);
  const isUnchanged =
    node.electionElapsed === electionElapsed &&
    node.timeout === timeout &&
    node.timeoutOpen === timeoutOpen;
  return isUnchanged
    ? member
    : { ...member, node: { ...node, electionElapsed, timeout, timeoutOpen } };
}

/**
 * Tests whether a message is certain to reset the timer of a leaderless member whose term is
 * `memberTerm`.
 */
function willResetTimer({ type, term }: Message, memberTerm: number): boolean {
  if (type === "MsgPreVote" || type === "MsgPreVoteResp") return false;
  return (
    term > memberTerm || (term === memberTerm && (type === "MsgApp" || type === "MsgHeartbeat"))
  );
}

/**
 * For a progress search, resets a timer in advance if a message in flight will reset it before the
 * next tick.
 *
 * A message from the current leader resets the elapsed ticks. A new timeout is also drawn if the
 * member is campaigning, or if a message raises its term. Until the message is delivered, the
 * elapsed ticks only determine whether the leader lease is valid, so they are left unchanged if the
 * lease has already expired. A vote request cannot raise the term during a lease, so it counts as a
 * timer reset only if the member cannot have a lease when the request arrives.
 */
export function clearIrrelevantTimer(member: Member, rules: RaftRules): Member {
  const { node, up, pendingAdvanceTicks, advancing, inbox } = member;
  const isLeaseOver = node.lead !== noNode && node.electionElapsed >= rules.electionTick;
  const isTimerRelevant =
    !up || node.role === "leader" || pendingAdvanceTicks > 0 || advancing || isLeaseOver;
  if (isTimerRelevant || inbox.length === 0 || rules.timeoutDrawn === "once") return member;
  const isCampaigning = node.role !== "follower";
  const mayHaveLease = !isCampaigning || node.lead !== noNode;
  const isFromLeader = ({ type, term }: Message): boolean =>
    (type === "MsgApp" || type === "MsgHeartbeat") && term >= node.term;
  const raisesTerm = ({ type, term, reject }: Message): boolean =>
    term > node.term &&
    type !== "MsgPreVote" &&
    (type !== "MsgPreVoteResp" || reject) &&
    (type !== "MsgVote" || !mayHaveLease);
  const hasLeaderMessage = inbox.some(({ message }) => isFromLeader(message));
  const drawsNewTimeout =
    (hasLeaderMessage && isCampaigning) || inbox.some(({ message }) => raisesTerm(message));
  if (!hasLeaderMessage && !drawsNewTimeout) return member;
  const timer = drawsNewTimeout ? createTimeoutWithLowerBound(rules.electionTick, rules) : {};
  return { ...member, node: { ...node, ...timer, electionElapsed: 0 } };
}

/** Tests whether channels are FIFO and lossless, so that one delivery order suffices. */
export const isLosslessFifo = ({ network: { loss, order } }: SearchConfig): boolean =>
  loss === 0 && order === "fifo";

/**
 * In a stable cluster, marks the first delivery as ample, so only one delivery order is explored.
 */
export function markFirstDeliveryAmpleIfStable(
  enabled: EnabledMemberTransitions,
  member: Member,
  rules: RaftRules,
): EnabledMemberTransitions {
  if (enabled.ample !== null || !isInStableCluster(member, rules)) return enabled;
  const first = enabled.transitions.findIndex(({ kind }) => kind === "deliver");
  return first === -1 ? enabled : { ...enabled, ample: first };
}

/**
 * Tests the preconditions of item 4 above by running the rules on a sample request: a pre-vote for
 * a shorter log must be rejected, and a member's own vote must not be a quorum.
 */
export function rejectsPreVotesForShorterLogs(rules: RaftRules): boolean {
  const [voter, preCandidate] = rules.members;
  if (voter === undefined || preCandidate === undefined || !rules.preVote) return false;
  const log = {
    base: { term: noTerm, last: noIndex },
    runs: [{ term: asTerm(1), last: asLogIndex(2) }],
  };
  const node = createNode(
    voter,
    { term: asTerm(1), vote: noNode, commit: noIndex, log },
    rules,
    "open",
  );
  if (voterQuorumSize(node, rules) < 2) return false;
  const request = { term: asTerm(2), logTerm: asTerm(1), index: asLogIndex(1) };
  const message = createMessage(voter, "MsgPreVote", { ...node, id: preCandidate }, request);
  return stepNode(node, { kind: "deliver", message, draws: "open" }, rules).sent.every(
    ({ reject }) => reject,
  );
}

/** The fields that determine whether a member is stale. */
export interface StaleMemberCheckFields {
  readonly log: RaftLog;
  readonly term: number;
  /** Whether the member has no known leader and no other member has granted it a pre-vote. */
  readonly isUnsupported: boolean;
  /**
   * The lowest `index` field of any MsgApp in the member's inbox, or null if there is no MsgApp.
   */
  readonly minAppendIndex: number | null;
}

/** Extracts the fields of a member that {@link findStaleMembers} needs. */
export function extractStaleMemberCheckFields({
  node,
  up,
  isolated,
  pendingAdvanceTicks,
  inbox,
}: Member): StaleMemberCheckFields {
  const isGranted =
    node.votes.some(({ from, granted }) => granted && from !== node.id) ||
    inbox.some(({ message }) => message.type === "MsgPreVoteResp" && !message.reject);
  const isIdle = node.role === "follower" || node.role === "preCandidate";
  const appends = inbox.flatMap(({ message }) =>
    message.type === "MsgApp" ? [message.index] : [],
  );
  return {
    log: node.log,
    term: node.term,
    isUnsupported:
      up && !isolated && pendingAdvanceTicks === 0 && isIdle && node.lead === noNode && !isGranted,
    minAppendIndex: appends.length === 0 ? null : Math.min(...appends),
  };
}

/** Returns the process indexes of all stale members, as defined in item 4 above. */
export const findStaleMembers = (summaries: readonly StaleMemberCheckFields[]): readonly number[] =>
  summaries.flatMap((summary, processIndex) => {
    // Members in equal states can share one summary object, so they are compared by index.
    const others = summaries.toSpliced(processIndex, 1);
    return summary.isUnsupported && others.every((other) => isBehind(summary, other))
      ? [processIndex]
      : [];
  });

function isBehind({ log, term }: StaleMemberCheckFields, other: StaleMemberCheckFields): boolean {
  const last = lastIndex(log);
  const isProperPrefix = lastIndex(other.log) > last && termAt(other.log, last) === lastTerm(log);
  const staysPrefix = other.minAppendIndex === null || other.minAppendIndex >= last;
  return isProperPrefix && staysPrefix && other.term <= term;
}

/**
 * Removes the pre-vote messages of stale members from a member's inbox, and, if the member itself
 * is stale, makes it a follower with a fresh timer.
 */
export function dropPreVotesOfStaleMembers(
  processIndex: number,
  member: Member,
  staleMembers: readonly number[],
  rules: RaftRules,
): Member {
  const isStale = staleMembers.includes(processIndex);
  const inbox = member.inbox.filter(({ message: { type, from } }) =>
    isStale
      ? type !== "MsgPreVoteResp"
      : !(type === "MsgPreVote" && staleMembers.includes(from - 1)),
  );
  const idle = {
    role: "follower",
    electionElapsed: 0,
    votes: [],
    ...createTimeoutWithLowerBound(rules.electionTick, rules),
  } as const;
  const node = isStale ? { ...member.node, ...idle } : member.node;
  return { ...member, node, inbox };
}
