/** Matches each line that logs a received message with the sender's lines for that message. */

import { isLeaderMessageType } from "../../format/election-events.ts";
import type { LogHistory, MemberHistory, RaftLogLine } from "./history.ts";

/** A message, with the sender's and the receiver's log lines for it. */
export interface SendReceiveEdge {
  readonly from: string;
  /**
   * The sender's lines that may correspond to the message, in order. There can be several, because
   * a member may send identical messages.
   */
  readonly sent: readonly RaftLogLine[];
  readonly to: string;
  readonly received: RaftLogLine;
  /**
   * True if the receiver logged the message's term, which proves that `received` happened after the
   * first line of `sent`.
   */
  readonly isCertain: boolean;
}

/** Returns an edge for each received message that can be matched to a line in the sender's log. */
export function findSendReceiveEdges({ members }: LogHistory): readonly SendReceiveEdge[] {
  const sentMessages = new Map(members.map((member) => [member.id, indexSentMessages(member)]));
  return members.flatMap((member) =>
    member.raft.flatMap((received): readonly SendReceiveEdge[] => {
      const receipt = identifyReceivedMessage(member.id, received);
      const sent = receipt === null ? undefined : sentMessages.get(receipt.from)?.get(receipt.key);
      if (receipt === null || sent === undefined || receipt.from === member.id) return [];
      const isCertain = received.parsed.kind !== "leaseNotExpired";
      return [{ from: receipt.from, sent, to: member.id, received, isCertain }];
    }),
  );
}

/**
 * Indexes a member's lines by the keys of the messages that the member may have sent at or after
 * each line.
 */
function indexSentMessages({ raft }: MemberHistory): ReadonlyMap<string, readonly RaftLogLine[]> {
  const found = new Map<string, RaftLogLine[]>();
  const add = (line: RaftLogLine, ...keys: readonly string[]): void => {
    for (const key of keys) {
      const known = found.get(key) ?? [];
      // One line per process is enough, except for vote requests, which a candidate repeats.
      if (known.at(-1)?.process !== line.process || key.startsWith("request")) known.push(line);
      found.set(key, known);
    }
  };
  for (const line of raft) {
    const { parsed } = line;
    switch (parsed.kind) {
      case "sentVoteRequest": {
        const { type, to, term, logTerm, index } = parsed.fields;
        add(line, `request ${type} ${to} ${term}`, `request ${type} ${to} ${logTerm}/${index}`);
        break;
      }
      case "castVote":
      case "rejectedVote":
        add(line, `response ${parsed.fields.type} ${parsed.fields.from} ${parsed.fields.term}`);
        break;
      case "becameLeader":
        add(line, `lead ${parsed.fields.term}`, `term ${parsed.fields.term}`);
        break;
      case "becameCandidate":
      case "becameFollower":
      case "newRaft":
        add(line, `term ${parsed.fields.term}`);
        break;
      default:
    }
  }
  return found;
}

interface Receipt {
  readonly from: string;
  readonly key: string;
}

/**
 * Returns the sender and key of the message whose receipt a line logs, or null if there is none or
 * it cannot be identified.
 */
function identifyReceivedMessage(receiverId: string, { parsed }: RaftLogLine): Receipt | null {
  switch (parsed.kind) {
    case "higherTerm":
    case "lowerTerm": {
      const { type, from, messageTerm: term } = parsed.fields;
      if (type === "MsgVote") return { from, key: `request MsgVote ${receiverId} ${term}` };
      if (type === "MsgPreVote")
        return { from, key: `request MsgPreVote ${receiverId} ${term - 1}` };
      return { from, key: `${isLeaderMessageType(type) ? "lead" : "term"} ${term}` };
    }
    case "leaseNotExpired": {
      // The line shows the receiver's term, not the request's, so match by the candidate's last
      // entry.
      const { type, from, messageLogTerm, messageIndex } = parsed.fields;
      return { from, key: `request ${type} ${receiverId} ${messageLogTerm}/${messageIndex}` };
    }
    case "castVote":
    case "rejectedVote": {
      // For a pre-vote the line shows the voter's term, not the request's, so it cannot be matched.
      const { type, from, term } = parsed.fields;
      return type === "MsgVote" ? { from, key: `request MsgVote ${receiverId} ${term}` } : null;
    }
    case "receivedVote":
    case "receivedVoteRejection": {
      const { type, from, term } = parsed.fields;
      return type === "MsgVoteResp"
        ? { from, key: `response MsgVote ${receiverId} ${term}` }
        : null;
    }
    case "electedLeader":
    case "changedLeader":
      return { from: parsed.fields.lead, key: `lead ${parsed.fields.term}` };
    default:
      return null;
  }
}

/** The kinds of line that only a leader writes: replication progress and leadership transfers. */
export const leaderOnlyLineKinds: ReadonlySet<RaftLogLine["parsed"]["kind"]> = new Set([
  "transferStarted",
  "sentSnapshot",
  "snapshotFailed",
  "snapshotSucceeded",
  "pausedForSnapshot",
  "recoveredFromSnapshot",
  "decreasedProgress",
  "receivedAppendRejection",
]);
