/**
 * Idle members: differences between states that a safety search can ignore in a member that waits
 * (`reductions.abstraction`). A counterexample is searched for again without this reduction.
 *
 *  1. An ample delivery (partial-order.ts) is made at once, as part of the step that makes it possible. A state in
 *     which one waits has only that step, and no property sees a difference. A progress search does so
 *     too; for the rest it has an exact form of 3 alone (`clearIrrelevantTimer`).
 *  2. A random timeout may be any number of ticks from electionTick on; etcd's are below twice that. So all
 *     executions with etcd's timeouts are included. No safety property reads a timer. A violation that
 *     needs a longer timeout does not count: the second search uses etcd's own.
 *  3. A member that knows no leader reads its timer only at ticks. If every message arrives before the next
 *     tick, a message of a higher term, or from the leader of its term, resets the timer first.
 *  4. With PreVote, a member is *outdated* if it knows no leader and every other member holds its whole log
 *     and more, and no append in flight could change that. It gets no pre-vote until a leader appends to
 *     its log, so it raises no term. Its requests change nobody else. A rejection can change only the member
 *     itself, by a higher term. Nobody has one yet, and whoever gets one later also asks the outdated
 *     member for its vote, before that ticks. So its timer may as well never expire.
 *  5. In a stable cluster (stable-leader.ts) the leader's log no longer grows, and only it spreads. So messages
 *     are delivered in one order, before time passes. Another order changes when members learn what is
 *     committed, but not how the entries of a log are replaced: deliveries to different members commute,
 *     and the leader counts each follower's responses apart. Commit indexes only grow, so what a lower one
 *     violates, a higher one violates too. Two logs that disagree do so where one disagrees with the
 *     leader's, or did when the cluster became stable.
 *
 * All this needs what stable-leader.ts needs: no budget left, no mutation, no link that may break.
 */

import { maxDelayTicks } from "../cluster/config.ts";
import { createTimeoutWithLowerBound } from "../raft/election.ts";
import { createMessage } from "../raft/message.ts";
import type { Message } from "../raft/message.ts";
import { lastIndex, lastTerm, termAt } from "../raft/log.ts";
import type { RaftLog } from "../raft/node.ts";
import { voterQuorumSize } from "../raft/membership.ts";
import { asIndex, noIndex, noNode, noTerm, asTerm } from "../raft/ids.ts";
import { createNode } from "../raft/restart.ts";
import type { RaftRules } from "../raft/rules.ts";
import { stepNode } from "../raft/step.ts";
import type { Member } from "../cluster/member.ts";
import type { EnabledMemberTransitions } from "../cluster/system.ts";
import type { SearchConfig } from "../cluster/config.ts";
import { isInStableCluster } from "./stable-leader.ts";

/** Takes ample deliveries until none is left. `nameOf` returns a member's key. */
export function createAmpleDeliveryRunner(
  listTransitions: (processIndex: number, member: Member) => EnabledMemberTransitions,
  nameOf: (member: Member) => string,
): (processIndex: number, member: Member) => Member {
  const known = new Map<string, Member>();
  return (processIndex, member) => {
    const passed: string[] = [];
    let rested = member;
    for (;;) {
      const key = `${processIndex} ${nameOf(rested)}`;
      const found = known.get(key);
      if (found !== undefined) {
        rested = found;
        break;
      }
      passed.push(key);
      const { transitions, ample } = listTransitions(processIndex, rested);
      const transition = ample === null ? undefined : transitions[ample];
      if (
        transition === undefined ||
        transition.sharedEffect !== null ||
        transition.messages.length > 0
      )
        break;
      rested = transition.localState;
    }
    for (const key of passed) known.set(key, rested);
    return rested;
  };
}

/** Tests whether every message arrives before its receiver's next tick. */
export const deliversBeforeNextTick = ({ network }: SearchConfig): boolean =>
  maxDelayTicks(network) === 0 && network.loss === 0;

/** Forgets which timeout was drawn, and resets a timer that a message will reset. */
export function normalizeIdleTimer(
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
    inbox.some((message) => resetsTimerOf(message.message, node.term));
  const electionElapsed = resetsTimer ? 0 : Math.min(node.electionElapsed, rules.electionTick);
  const { timeout, timeoutOpen } = createTimeoutWithLowerBound(rules.electionTick, rules);
  const isSame =
    node.electionElapsed === electionElapsed &&
    node.timeout === timeout &&
    node.timeoutOpen === timeoutOpen;
  return isSame ? member : { ...member, node: { ...node, electionElapsed, timeout, timeoutOpen } };
}

/** Tests whether a message is certain to reset the timer of a leaderless member at term `own`. */
function resetsTimerOf({ type, term }: Message, own: number): boolean {
  if (type === "MsgPreVote" || type === "MsgPreVoteResp") return false;
  return term > own || (term === own && (type === "MsgApp" || type === "MsgHeartbeat"));
}

/**
 * For progress: the timer of a member that will be reset before it ticks, as the messages in flight to it
 * arrive first. A message of the leader of its term resets the ticks; one that raises its term also draws a
 * new timeout, and so do both if it campaigns. Until then the ticks only decide whether a lease holds, so
 * they stay once it does not. A vote request raises no term during a lease, so it counts only if none can
 * begin before.
 */
export function clearIrrelevantTimer(member: Member, rules: RaftRules): Member {
  const { node, up, pendingAdvanceTicks, advancing, inbox } = member;
  const isLeaseOver = node.lead !== noNode && node.electionElapsed >= rules.electionTick;
  const isRead =
    !up || node.role === "leader" || pendingAdvanceTicks > 0 || advancing || isLeaseOver;
  if (isRead || inbox.length === 0 || rules.timeoutDrawn === "once") return member;
  const isCampaigning = node.role !== "follower";
  const mayHaveLease = !isCampaigning || node.lead !== noNode;
  const isOfLeader = ({ type, term }: Message): boolean =>
    (type === "MsgApp" || type === "MsgHeartbeat") && term >= node.term;
  const raisesTerm = ({ type, term, reject }: Message): boolean =>
    term > node.term &&
    type !== "MsgPreVote" &&
    (type !== "MsgPreVoteResp" || reject) &&
    (type !== "MsgVote" || !mayHaveLease);
  const isHeard = inbox.some(({ message }) => isOfLeader(message));
  const isDrawnAnew =
    (isHeard && isCampaigning) || inbox.some(({ message }) => raisesTerm(message));
  if (!isHeard && !isDrawnAnew) return member;
  const timer = isDrawnAnew ? createTimeoutWithLowerBound(rules.electionTick, rules) : {};
  return { ...member, node: { ...node, ...timer, electionElapsed: 0 } };
}

/** Tests whether channels are FIFO and lossless, so that one delivery order suffices. */
export const isLosslessFifo = ({ network: { loss, order } }: SearchConfig): boolean =>
  loss === 0 && order === "fifo";

/** In a stable cluster, makes the first delivery ample. */
export function prioritizeFirstDelivery(
  found: EnabledMemberTransitions,
  member: Member,
  rules: RaftRules,
): EnabledMemberTransitions {
  if (found.ample !== null || !isInStableCluster(member, rules)) return found;
  const first = found.transitions.findIndex(({ kind }) => kind === "deliver");
  return first === -1 ? found : { ...found, ample: first };
}

/**
 * Runs the rules to test that they reject a pre-vote for a shorter log, and that a campaign needs
 * other members' votes.
 */
export function rejectsStalePreVotes(rules: RaftRules): boolean {
  const [voter, asker] = rules.members;
  if (voter === undefined || asker === undefined || !rules.preVote) return false;
  const log = {
    base: { term: noTerm, last: noIndex },
    runs: [{ term: asTerm(1), last: asIndex(2) }],
  };
  const node = createNode(
    voter,
    { term: asTerm(1), vote: noNode, commit: noIndex, log },
    rules,
    "open",
  );
  if (voterQuorumSize(node, rules) < 2) return false;
  const asked = { term: asTerm(2), logTerm: asTerm(1), index: asIndex(1) };
  const message = createMessage(voter, "MsgPreVote", { ...node, id: asker }, asked);
  return stepNode(node, { kind: "deliver", message, draws: "open" }, rules).sent.every(
    ({ reject }) => reject,
  );
}

/** The fields that determine whether a member is outdated. */
export interface LogStalenessSummary {
  readonly log: RaftLog;
  readonly term: number;
  /** Whether the member knows no leader and has no pre-vote but its own. */
  readonly isUnsupported: boolean;
  /** The lowest previous index of an append in flight, or null if there is none. */
  readonly minAppendIndex: number | null;
}

export function summarizeLogStaleness({
  node,
  up,
  isolated,
  pendingAdvanceTicks,
  inbox,
}: Member): LogStalenessSummary {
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

/** Returns the process indexes of all outdated members. */
export const findStaleMembers = (summaries: readonly LogStalenessSummary[]): readonly number[] =>
  summaries.flatMap((own, processIndex) => {
    // Members in equal states can share one summary object, so they are told apart by index.
    const others = summaries.toSpliced(processIndex, 1);
    return own.isUnsupported && others.every((other) => isBehind(own, other)) ? [processIndex] : [];
  });

function isBehind({ log, term }: LogStalenessSummary, other: LogStalenessSummary): boolean {
  const last = lastIndex(log);
  const isHeld = lastIndex(other.log) > last && termAt(other.log, last) === lastTerm(log);
  const staysHeld = other.minAppendIndex === null || other.minAppendIndex >= last;
  return isHeld && staysHeld && other.term <= term;
}

/** Removes the pre-votes of outdated members from a member's state. */
export function dropStalePreVotes(
  processIndex: number,
  member: Member,
  outdated: readonly number[],
  rules: RaftRules,
): Member {
  const isOutdated = outdated.includes(processIndex);
  const inbox = member.inbox.filter(({ message: { type, from } }) =>
    isOutdated
      ? type !== "MsgPreVoteResp"
      : !(type === "MsgPreVote" && outdated.includes(from - 1)),
  );
  const idle = {
    role: "follower",
    electionElapsed: 0,
    votes: [],
    ...createTimeoutWithLowerBound(rules.electionTick, rules),
  } as const;
  const node = isOutdated ? { ...member.node, ...idle } : member.node;
  return { ...member, node, inbox };
}
