/**
 * Derives how a member replies to a message, and why: "rejects a (already voted for c)", "ignores a (old term)".
 *
 * A trace records the reply but not the reason, so we infer it from the member's state by etcd's rules.
 * If a variant module made the decision, it may have had another reason, even for the same reply. We then
 * give no reason.
 */

import { isLeaderMessageType, type VoteRejectionReason } from "#traces/format/election-events.ts";
import type { TraceMessage } from "#traces/format/model-schema.ts";
import { isCandidateLogStale } from "#traces/format/raft-lines.ts";
import { findTerm } from "#traces/render/member-state.ts";
import { isVoteRequest, isVoteResponse } from "#traces/render/messages.ts";
import type { TimelineEvent } from "#traces/render/timeline.ts";
import type { TracedTransition } from "./transition.ts";

/** @param electionTick - The member's election timeout, which is also the length of its lease. */
export function deriveResponse(
  transition: TracedTransition,
  electionTick: number,
  hasModule: boolean,
): TimelineEvent[] {
  const { message } = transition;
  if (message === undefined) return [];
  if (!isVoteRequest(message)) return deriveRefusal(transition, message);
  return [deriveVote(transition, message, electionTick, isRefusedByBase(transition, hasModule))];
}

/** For a message other than a vote request, only a refusal is worth mentioning. */
function deriveRefusal(
  { member, before, sent, differs }: TracedTransition,
  { type, from, term = 0, logTerm = 0, index = 0 }: TraceMessage,
): TimelineEvent[] {
  const replies = sent.filter(({ to }) => to === from);
  const followsBase = differs === undefined;

  if (replies.some(({ reject }) => reject)) {
    const isMismatch = followsBase && type === "MsgApp" && findTerm(before, index) !== logTerm;
    return [{ kind: "rejectedMessage", member, unmatched: isMismatch ? index : null }];
  }
  if (followsBase && isLeaderMessageType(type) && term < before.term)
    return [{ kind: replies.length > 0 ? "answeredOldLeader" : "ignoredOldLeader", member }];
  return [];
}

function deriveVote(
  transition: TracedTransition,
  request: TraceMessage,
  electionTick: number,
  knowsReason: boolean,
): TimelineEvent {
  const { member, before, after, sent } = transition;
  const {
    from: candidate,
    term = 0,
    logTerm: messageLogTerm = 0,
    index: messageIndex = 0,
  } = request;
  const hasStaleLog = isCandidateLogStale({ ...before, messageLogTerm, messageIndex });
  const isPreVote = request.type === "MsgPreVote";
  const vote = { member, candidate, term, hasStaleLog, isPreVote };

  const response = sent.find((message) => message.to === candidate && isVoteResponse(message));
  if (response?.reject) {
    const reason = knowsReason ? findRejectionReason(transition, request) : { hasStaleLog: false };
    return { kind: "rejected", ...vote, ...reason };
  }
  if (response !== undefined) {
    const isUnrecorded = !isPreVote && after.term <= term && after.vote !== candidate;
    return { kind: "granted", ...vote, isUnrecorded };
  }

  // The member may have decided to reply, and be waiting for its stalled disk.
  if (after.disk && after.disk.status !== "idle")
    return { kind: "note", member, text: `does not reply to ${candidate}'s request for a vote` };
  if (!knowsReason) return { kind: "ignored", ...vote };
  if (term < before.term) return { kind: "ignoredLowerTerm", ...vote };

  const hasLease = before.lead !== null && before.electionElapsed < electionTick;
  const keptItsTerm = after.term < term;
  if (hasLease && keptItsTerm) return { kind: "ignoredInLease", ...vote };
  return { kind: "ignored", ...vote };
}

/** etcd's rules log each vote that they refuse. A module that refuses one without them logs no such line. */
function isRefusedByBase(
  { differs = [], logLines }: TracedTransition,
  hasModule: boolean,
): boolean {
  if (differs.includes("sent")) return false;
  return !hasModule || logLines.some((line) => / (rejected|ignored) (a )?Msg/.test(line));
}

/** Finds what rules out a vote, apart from the logs. */
function findRejectionReason(
  { before }: TracedTransition,
  { from, term = 0 }: TraceMessage,
): VoteRejectionReason {
  // In a higher term, the member has neither a vote nor a leader.
  if (term > before.term) return {};
  if (term < before.term) return { hasOldTerm: true };
  if (before.vote === null) return { hasLeader: before.lead !== null };
  return before.vote === from ? {} : { votedFor: before.vote };
}
