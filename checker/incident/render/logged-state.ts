/** Follows the state that a page shows for a member. A field is absent unless the lines imply it. */

import { omit, pick } from "es-toolkit";

import type { PartialMemberState } from "#traces/format/election-events.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";

/**
 * Returns a member's state after one of its Raft lines.
 *
 * @param transition - The change of role, term and leader that the line reports.
 */
export function applyRaftLine(
  member: string,
  before: PartialMemberState,
  line: ParsedRaftLine,
  transition: PartialMemberState,
): PartialMemberState {
  const stated = { ...readStatedFields(line), ...transition };
  // A role, a leader and a vote end with their term, even if the lines in between are missing.
  const isNewTerm = stated.term !== undefined && stated.term !== (before.term ?? stated.term);
  let kept: PartialMemberState = isNewTerm ? pick(before, ["up"]) : before;
  // Only a member that has a leader holds a lease.
  if (line.kind === "leaseNotExpired" && kept.lead === null) kept = omit(kept, ["lead"]);
  return completeState(member, { ...kept, ...stated });
}

function readStatedFields({ kind, fields }: ParsedRaftLine): PartialMemberState {
  switch (kind) {
    case "newRaft":
      // A new member goes on to append its first configuration.
      if (fields.lastIndex === 0) return {};
      return { commit: fields.commit, logTerm: fields.lastTerm, index: fields.lastIndex };
    case "sentVoteRequest": {
      const role = fields.type === "MsgVote" ? "candidate" : "preCandidate";
      return { ...pick(fields, ["term", "logTerm", "index"]), role };
    }
    case "receivedVote":
    case "receivedVoteRejection":
      return {
        term: fields.term,
        role: fields.type === "MsgVoteResp" ? "candidate" : "preCandidate",
      };
    case "castVote":
    case "rejectedVote":
    case "leaseNotExpired":
    case "learnerCannotVote": {
      const vote = kind === "castVote" && fields.type === "MsgVote" ? fields.from : fields.vote;
      return { ...pick(fields, ["term", "logTerm", "index"]), vote: vote === "0" ? null : vote };
    }
    default:
      // Beside an index, the term is that of a snapshot.
      return "term" in fields && !("index" in fields) ? { term: fields.term } : {};
  }
}

/** Adds what a member's role and leader imply, and removes what they contradict. */
export function completeState(member: string, state: PartialMemberState): PartialMemberState {
  const { role, lead } = state;
  if (lead == null) {
    if (role === "leader") return omit(state, ["role"]);
    if (role === "candidate") return { ...state, vote: member };
    if (lead === null) return state;
  }
  // Under a leader, the log and the commit index advance without a line.
  const lasting = omit(state, ["logTerm", "index", "commit"]);
  if (lead === member) return { ...lasting, role: "leader", vote: member };
  return lead === undefined ? lasting : { ...lasting, role: "follower" };
}
