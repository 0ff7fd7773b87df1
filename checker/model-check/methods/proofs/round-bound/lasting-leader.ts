/**
 * Recognizes states after which no member campaigns or steps down, unless a timeout *collides* with
 * another member's election. The search for the most election rounds can stop there. For example, no
 * fault is left, the leader has heard from a quorum, and every follower has just received a heartbeat.
 *
 * Without a fault, a repair, a higher term or an open election, only a missed deadline can end a
 * leadership: the leader fails its quorum check, or a follower's lease ends. It is enough to test each
 * member's next deadline. Every later one leaves a full election timeout, and `checkAssumptions`
 * ensures that a majority receives a heartbeat and replies in less than that.
 *
 * Not every member need follow. If a majority holds the leader's lease, the others can time out or
 * return, but can never win a pre-vote ({@link isProtectedByLeases}).
 */

import type { Member } from "#model/cluster/member.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { lastTerm } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import { hasLease } from "#model/raft/rules.ts";
import { isQuorumActive } from "#model/raft/timers.ts";
import { type Assumptions, countTicksToDeadline, isLeaseRenewalDue } from "./assumptions.ts";

/**
 * Tests whether a leader is sure to last. Returning false is always safe, because the search then just
 * goes on.
 */
export function hasLastingLeader(
  { localStates: members, shared }: ClusterState,
  assumptions: Assumptions,
): boolean {
  const { losses, crashes, partitions, restarts, heals } = shared.remainingBudget;
  if (losses + crashes + partitions > 0) return false;

  const connected = members.filter(({ up, isolated }) => up && !isolated);
  const leader = connected.find(({ node }) => node.role === "leader");
  if (leader === undefined || !willPassQuorumCheck(leader, assumptions)) return false;

  // The timing bounds do not cover the ticks by which etcd fast-forwards a restarted member.
  const withNormalTimers = connected.filter(({ pendingAdvanceTicks }) => pendingAdvanceTicks === 0);
  if (isProtectedByLeases(leader, withNormalTimers, members, assumptions)) return true;

  // With PreVote, an isolated member cannot raise its term, and no message reaches it. So it matters
  // only if it can return.
  const mayReturn = connected.length < members.length && restarts + heals > 0;
  if (mayReturn || withNormalTimers.length < connected.length) return false;

  const others = connected.filter((member) => member !== leader);
  if (!others.every((member) => willFollow(member, leader.node, assumptions))) return false;

  const inFlight = connected.flatMap(({ inbox }) => inbox);
  return !inFlight.some(({ message }) => mayChallenge(message, leader.node, members));
}

/**
 * Tests whether a majority, the *holders*, will never grant a pre-vote. Each is in the leader's term, keeps its
 * lease, and has an entry of that term. So it ignores a request for a later term, and a request for that same term
 * comes with an older log. Unless a holder has granted one already, nobody can campaign, and no term can rise.
 *
 * @param punctual - The connected members whose timers are not being fast-forwarded.
 */
function isProtectedByLeases(
  leader: Member,
  withNormalTimers: readonly Member[],
  members: readonly Member[],
  assumptions: Assumptions,
): boolean {
  const { id, term } = leader.node;
  if (!hasLease(assumptions.rules) || !withNormalTimers.includes(leader)) return false;

  const holdsLease = (member: Member): boolean =>
    member.node.term === term &&
    member.node.lead === id &&
    lastTerm(member.node.log) === term &&
    (member === leader || willFollow(member, leader.node, assumptions));
  const holders = withNormalTimers.filter(holdsLease).map(({ node }) => node.id);
  if (!holders.includes(id) || holders.length < quorumSize(members.length)) return false;

  const isHarmless = ({ type, from, reject, term: sentTerm }: Message): boolean => {
    if (type === "MsgPreVoteResp" && !reject) return !holders.includes(from);
    return type === "MsgPreVote" || sentTerm <= term;
  };
  return members.every(
    ({ node, inbox }) =>
      (node.id === id || !competesWithLeader(node, leader.node)) &&
      !node.votes.some(({ from, granted }) => granted && holders.includes(from)) &&
      inbox.every(({ message }) => isHarmless(message)),
  );
}

const competesWithLeader = ({ term, role }: NodeState, leader: NodeState): boolean =>
  term > leader.term || role === "candidate" || role === "leader";

function willPassQuorumCheck(leader: Member, assumptions: Assumptions): boolean {
  const hasTimeForResponses =
    assumptions.maxTicksToResponse < countTicksToDeadline(leader, assumptions);
  return hasTimeForResponses || isQuorumActive(leader.node, assumptions.rules);
}

/**
 * Tests whether a member does not compete with the leader, and will hear from it before it can time
 * out.
 */
function willFollow(member: Member, leader: NodeState, assumptions: Assumptions): boolean {
  const { node, inbox } = member;
  if (competesWithLeader(node, leader)) return false;

  const knowsThisLeader = node.term === leader.term && node.lead === leader.id;
  if (!knowsThisLeader) {
    // The member is about to get the new leader's first append. A timeout before that would be a
    // collision, which is excluded.
    return inbox.some(({ message: { type, term } }) => type === "MsgApp" && term === leader.term);
  }

  if (node.role !== "follower") return false;
  const hasTimeForHeartbeat =
    assumptions.maxTicksToHeartbeat < countTicksToDeadline(member, assumptions);
  return hasTimeForHeartbeat || isLeaseRenewalDue(member, assumptions);
}

/** Tests whether a message can advance an open pre-vote, or spread a higher term than the leader's. */
function mayChallenge(message: Message, leader: NodeState, members: readonly Member[]): boolean {
  // A pre-vote request or grant raises nobody's term. It matters only while the requester awaits grants.
  const isPreCandidate = (id: NodeId) => members[id - 1]!.node.role === "preCandidate";
  if (message.type === "MsgPreVote") return isPreCandidate(message.from);
  if (message.type === "MsgPreVoteResp" && !message.reject) return isPreCandidate(message.to);
  return message.term > leader.term;
}
