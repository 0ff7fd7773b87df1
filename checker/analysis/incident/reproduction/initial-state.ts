/**
 * Derives the cluster's state at the start of a segment (see segments.ts). A member's earlier lines
 * show most of it. If its log begins with the segment, its first lines look back:
 *
 *     a1 is starting a new election at term 7       so it was in term 7
 *     raft.node: a1 lost leader b2 at term 8        and followed b2
 *
 * Whatever the logs do not show is that of a healthy cluster, in which every member follows the leader
 * and has the leader's Raft log (see initial-logs.ts). A wrong default can make the search fail, but
 * cannot cause a false match.
 */

import { isUndefined, maxBy, omitBy } from "es-toolkit";

import type { InitialMemberSpec } from "#model/cluster/scenarios/scenarios.ts";
import { noNode } from "#model/raft/ids.ts";
import { isLeaderMessageType } from "#traces/format/election-events.ts";
import { noMemberId } from "#checker/analysis/logs/history/identifiers.ts";
import {
  beginsMidElection,
  findMemberRestartedInSegment,
  listSegmentLines,
  toNodeId,
  type SegmentLine,
  type SegmentMember,
  type LogSegment,
} from "./segments.ts";
import { deriveInitialLogs, type InitialLeader } from "./initial-logs.ts";
import { followedLeaderOf, type LoggedMemberState } from "./logged-state.ts";

/** Returns the initial state of each member, in the order of `segment.members`. */
export function deriveSegmentInitialState(
  segment: LogSegment,
  electionMs: number,
): InitialMemberSpec[] {
  const { members } = segment;
  const states = members.map((member) =>
    member.lines === null
      ? { ...member.stateBefore, ...inferFromFirstMessage(member.id, segment) }
      : { ...member.stateBefore, ...inferFromOwnLines(member.lines, member.stateBefore) },
  );
  const leader = findInitialLeader(states);
  const terms = states.map(({ term }) => term ?? leader.term);
  const logs = deriveInitialLogs(segment, leader, terms, electionMs);
  const hasLeader = members.some((member, i) => stillLeads(member, states[i]!, leader));

  function toNode(id: string) {
    const index = members.findIndex((member) => member.id === id);
    return index === -1 ? noNode : toNodeId(index);
  }

  return members.map((member, i) => {
    const [state, loggedTerm, { commit, log }] = [states[i]!, terms[i]!, logs[i]!];
    const lacksLeader = !hasLeader || loggedTerm < leader.term || state.lead === noMemberId;
    const condition = inferCondition(member, lacksLeader);
    const term = Math.max(loggedTerm, log.at(-1)?.term ?? 0);

    // By default, a member in the leader's term has voted for that leader, and follows it.
    const usualChoice = term === leader.term ? (leader.id ?? noMemberId) : noMemberId;
    const { lead = usualChoice, vote = usualChoice } = state;
    const isLeader = lead === member.id && condition === "up";
    return {
      name: member.name,
      id: member.id,
      condition,
      role: isLeader ? "leader" : "follower",
      term,
      vote: toNode(isLeader ? member.id : vote),
      lead: condition === "down" ? noNode : toNode(lead),
      commit,
      log,
    };
  });
}

/** Returns the latest leader that a member follows or, without one, just the highest term. */
function findInitialLeader(states: readonly LoggedMemberState[]): InitialLeader {
  const termOf = ({ term }: LoggedMemberState) => term ?? 0;
  const following = states.filter(
    (state) => followedLeaderOf(state) !== null && !state.isLeadMistaken,
  );
  const follower = maxBy(following, termOf);
  if (follower !== undefined) return { id: followedLeaderOf(follower), term: follower.term ?? 1 };
  return { id: null, term: maxBy(states, termOf)?.term ?? 1 };
}

/** Tests whether a member is the leader that others follow, and has neither restarted nor stepped down. */
const stillLeads = (member: SegmentMember, { lead }: LoggedMemberState, leader: InitialLeader) =>
  member.id === leader.id &&
  member.restartLines.length === 0 &&
  (lead === undefined || lead === member.id);

/** A member is down if it was removed, or logs nothing where a running one would campaign. */
function inferCondition(
  member: SegmentMember,
  lacksLeader: boolean,
): InitialMemberSpec["condition"] {
  const { lines, restartLines, isVoter, followedBy } = member;
  if (restartLines.length > 0) return "restarted";

  const first = lines?.[0];
  if (first !== undefined) return lacksLeader && first.restart !== undefined ? "down" : "up";
  if (!isVoter) return "down";

  const isSilent = lines !== null && followedBy !== "lines";
  return lacksLeader && isSilent ? "down" : "up";
}

/** Completes a member's state from the first of its lines that reveal each field. */
function inferFromOwnLines(
  lines: readonly SegmentLine[],
  stateBefore: LoggedMemberState,
): LoggedMemberState {
  let { term, vote, lead } = stateBefore;

  // A log that begins in the middle of an election may begin after the change of term.
  const first = lines.find(({ fields, kind }) => "term" in fields && kind !== "lostLeader");
  if (first?.fields.term !== undefined && beginsMidElection(lines[0]) && followsNewTerm(first))
    term = first.fields.term - 1;

  for (const { kind, fields } of lines) {
    term ??= fields.term;
    if (fields.term === term) vote ??= fields.vote;
    // Raft logs "elected leader" only if it had none.
    if (kind === "electedLeader") lead ??= noMemberId;
    if (kind === "changedLeader") lead ??= fields.from;
    if (kind === "lostLeader") lead ??= fields.lead;
  }
  return omitBy({ term, vote, lead }, isUndefined);
}

/** Tests whether a line of an election shows the election's term. A pre-vote still shows the old one. */
function followsNewTerm({ kind, fields }: SegmentLine): boolean {
  switch (kind) {
    case "becameFollower":
    case "becameCandidate":
    case "becameLeader":
    case "electedLeader":
      return true;
    case "sentVoteRequest":
    case "castVote":
    case "rejectedVote":
    case "receivedVote":
    case "receivedVoteRejection":
      return fields.type === "MsgVote" || fields.type === "MsgVoteResp";
    default:
      return false;
  }
}

/**
 * Infers the state of a member whose log is missing, if the first line of the segment shows a message
 * from it that a follower of the known leader would not send.
 */
function inferFromFirstMessage(id: string, segment: LogSegment): LoggedMemberState {
  const first = listSegmentLines(segment).find(({ restart }) => restart === undefined);
  // A member that has just restarted has missed everything, so what it hears first was already so.
  const isRejoin = findMemberRestartedInSegment(segment) !== undefined;
  const leading = (term: number): LoggedMemberState => ({ term, vote: id, lead: id });

  if (first?.kind === "electedLeader" && first.fields.lead === id && isRejoin)
    return leading(first.fields.term);
  if (first?.kind !== "higherTerm" || first.fields.from !== id) return {};

  const { type, term: receiverTerm, messageTerm: term } = first.fields;
  if (isLeaderMessageType(type)) return isRejoin ? leading(term) : {};
  // Only a member that has campaigned without winning sends a response with a higher term.
  if (type !== "MsgVote") return { term, vote: id, lead: noMemberId };

  // A follower's first campaign would be for the very next term.
  const hasCampaignedBefore = term > receiverTerm + 1;
  if (!hasCampaignedBefore && !isRejoin) return {};
  return { term: term - 1, vote: noMemberId, lead: noMemberId };
}
