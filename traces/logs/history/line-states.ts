/**
 * Reads what one Raft line shows about its writer's role, term and leader, both after the line and
 * before it. For example:
 *
 *     raft.node: a1 changed leader from b2 to c3 at term 8
 *
 *     before   { role: "follower", lead: "b2" }
 *     after    { term: 8, lead: "c3" }
 *
 * A field is absent if the line says nothing about it. `lead: null` means that there is no leader.
 */

import { isLeaderMessageType, type PartialMemberState } from "#traces/format/election-events.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";

/** A position in a member's Raft lines, with what is known before that line. */
export interface RaftLineContext {
  readonly member: string;
  readonly lines: readonly ParsedRaftLine[];
  readonly lineIndex: number;
  readonly stateBefore: PartialMemberState;
  /** The elections that are known to have been won, each formatted as "TERM MEMBER". */
  readonly wonTerms: ReadonlySet<string>;
}

/** Returns the fields of the member's state that a line sets. */
export function computeStateDelta(
  line: ParsedRaftLine,
  { member, lines, lineIndex, stateBefore }: RaftLineContext,
): PartialMemberState {
  switch (line.kind) {
    case "newRaft":
      return { term: line.fields.term, role: "follower", lead: null };
    case "becameFollower": {
      const { term } = line.fields;
      const cause = findHigherTermMessage(lines, lineIndex);
      if (cause !== null && isLeaderMessageType(cause.type))
        return { term, role: "follower", lead: cause.from };
      // The leader is still known unless the term has changed.
      return { term, role: "follower", ...(term > (stateBefore.term ?? 0) ? { lead: null } : {}) };
    }
    case "higherTerm": {
      // The next line normally records the state change, so infer the change only if this is the
      // last line of the log.
      const { type, from, messageTerm: term } = line.fields;
      return lineIndex === lines.length - 1 && isLeaderMessageType(type)
        ? { term, role: "follower", lead: from }
        : {};
    }
    case "becamePreCandidate":
      return { term: line.fields.term, role: "preCandidate", lead: null, votes: [] };
    case "becameCandidate":
      return { term: line.fields.term, role: "candidate", lead: null, votes: [] };
    case "becameLeader":
      return { term: line.fields.term, role: "leader", lead: member };
    case "quorumNotActive":
      return { role: "follower", lead: null };
    case "receivedVote":
    case "receivedVoteRejection": {
      const { from } = line.fields;
      // A log excerpt may omit the line that starts a campaign and resets the votes, so keep only
      // each voter's latest response.
      const others = (stateBefore.votes ?? []).filter((vote) => vote.from !== from);
      return { votes: [...others, { from, granted: line.kind === "receivedVote" }], lead: null };
    }
    case "electedLeader":
    case "changedLeader": {
      const { term, lead } = line.fields;
      return { term, lead, ...(lead === member ? { role: "leader" } : {}) };
    }
    default:
      return leaderlessLineKinds.has(line.kind) ? { lead: null } : {};
  }
}

/** These lines imply that the member has no leader, even if the log does not show it losing one. */
const leaderlessLineKinds: ReadonlySet<ParsedRaftLine["kind"]> = new Set([
  "startingElection",
  "sentVoteRequest",
  "droppedProposal",
  "droppedTransfer",
  "droppedReadIndex",
  "lostLeader",
  "forgotLeader",
]);

/** Returns the parts of the member's prior state that can be inferred from a line. */
export function inferStateBeforeLine(
  { kind, fields }: ParsedRaftLine,
  member: string,
): PartialMemberState {
  switch (kind) {
    case "higherTerm": {
      // These are responses to messages that only a leader sends.
      const isLeader = fields.type === "MsgAppResp" || fields.type === "MsgHeartbeatResp";
      return { term: fields.term, ...(isLeader ? { role: "leader", lead: member } : {}) };
    }
    case "lowerTerm":
    case "leaseNotExpired":
    case "startingElection":
      return { term: fields.term };
    case "startedElectionForTransfer":
      return { term: fields.term, role: "follower", lead: fields.from };
    case "quorumNotActive":
      return { role: "leader", lead: member };
    case "rejectedAppend":
    case "changedLeader":
      return { role: fields.from === member ? "leader" : "follower", lead: fields.from };
    case "lostLeader":
    case "notForwarding":
    case "forgotLeader":
      return { role: fields.lead === member ? "leader" : "follower", lead: fields.lead };
    default:
      return {};
  }
}

export type FieldsOf<Kind extends ParsedRaftLine["kind"]> = Extract<
  ParsedRaftLine,
  { readonly kind: Kind }
>["fields"];

/**
 * Returns the message with a higher term that made the member a follower, or null if the previous
 * line reports no such message.
 */
export function findHigherTermMessage(
  lines: readonly ParsedRaftLine[],
  lineIndex: number,
): FieldsOf<"higherTerm"> | null {
  const before = lines[lineIndex - 1];
  return before?.kind === "higherTerm" ? before.fields : null;
}
