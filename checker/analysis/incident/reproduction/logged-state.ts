/**
 * Tracks a member's term, vote and leader through its log lines, so that we know its state when a
 * segment begins. For example, after "cast MsgVote for a1 at term 8", the term is 8 and the vote is a1.
 */

import { noMemberId } from "#checker/analysis/logs/history/identifiers.ts";
import type { LogLineToReproduce } from "./expected-lines.ts";

/**
 * A field is absent while no line has shown it. `vote` and `lead` are hexadecimal member IDs. As in
 * etcd's own lines, they are {@link noMemberId} if the member is known to have none.
 */
export interface LoggedMemberState {
  readonly term?: number;
  readonly vote?: string;
  readonly lead?: string;
  /** Whether `lead` is only the sender of a higher term, which etcd before 3.3 takes for a leader. */
  readonly isLeadMistaken?: boolean;
}

/** Returns the leader that a member is known to follow, rightly or not, or null. */
export const followedLeaderOf = ({ lead }: LoggedMemberState): string | null =>
  lead === undefined || lead === noMemberId ? null : lead;

/** Returns a member's state after it has printed a line. */
export function applyLine(
  state: LoggedMemberState,
  { kind, fields }: LogLineToReproduce,
): LoggedMemberState {
  switch (kind) {
    case "newRaft":
    case "becameFollower": {
      const isNewTerm = state.term !== undefined && state.term !== fields.term;
      if (isNewTerm) return { ...state, term: fields.term, vote: noMemberId };
      return { ...state, term: fields.term };
    }
    case "becameCandidate":
      return { term: fields.term, vote: fields.node, lead: noMemberId };
    case "becameLeader":
      return { term: fields.term, vote: fields.node, lead: fields.node };
    case "castVote":
      return fields.type === "MsgVote" ? { ...state, term: fields.term, vote: fields.from } : state;
    case "electedLeader":
    case "changedLeader":
      return { ...state, term: fields.term, lead: fields.lead };
    case "lostLeader":
      return { ...state, term: fields.term, lead: noMemberId };
    default:
      return state;
  }
}
