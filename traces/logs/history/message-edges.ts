/**
 * Matches each line that logs a received message with the sender's lines for that message. These
 * edges determine the offsets of the clocks, so they must follow from terms alone. The diagram and
 * the search for a trace share {@link readReceipt}, but also guess senders from the corrected times.
 */

import { isLeaderMessageType } from "#traces/format/election-events.ts";
import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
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
      const receipt = readReceipt(received.parsed);
      if (receipt === null || receipt.from === member.id) return [];
      const key = identifyMessage(member.id, receipt, received.parsed);
      const sent = key === null ? undefined : sentMessages.get(receipt.from)?.get(key);
      if (sent === undefined) return [];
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
  for (const line of raft) {
    for (const key of listSentKeys(line.parsed)) {
      const known = found.get(key) ?? [];
      // One line per process is enough, except for vote requests, which a candidate repeats.
      if (known.at(-1)?.process !== line.process || key.startsWith("request")) known.push(line);
      found.set(key, known);
    }
  }
  return found;
}

function listSentKeys({ kind, fields }: ParsedRaftLine): string[] {
  if (kind === "sentVoteRequest") {
    const { type, to, term, logTerm, index } = fields;
    return [`request ${type} ${to} ${term}`, `request ${type} ${to} ${logTerm}/${index}`];
  }
  if (kind === "castVote" || kind === "rejectedVote")
    return [`response ${fields.type} ${fields.from} ${fields.term}`];
  if (kind === "becameLeader") return [`lead ${fields.term}`, `term ${fields.term}`];
  const entersTerm = kind === "becameCandidate" || kind === "becameFollower" || kind === "newRaft";
  return entersTerm ? [`term ${fields.term}`] : [];
}

/** What a receiver's line says about a message. */
export interface Receipt {
  readonly from: string;
  /** It is null for any message of a leader. */
  readonly type: string | null;
  /** It is null if the line shows only the receiver's term. */
  readonly term: number | null;
}

/** Returns the message whose receipt a line logs, or null if there is none. */
export function readReceipt({ kind, fields }: ParsedRaftLine): Receipt | null {
  switch (kind) {
    case "higherTerm":
    case "lowerTerm":
      return { from: fields.from, type: fields.type, term: fields.messageTerm };
    case "leaseNotExpired":
    case "castVote":
    case "rejectedVote":
    case "receivedVote":
    case "receivedVoteRejection": {
      const hasTerm = kind !== "leaseNotExpired" && !fields.type.startsWith("MsgPreVote");
      return { from: fields.from, type: fields.type, term: hasTerm ? fields.term : null };
    }
    case "startedElectionForTransfer":
      return { from: fields.from, type: "MsgTimeoutNow", term: fields.term };
    case "electedLeader":
    case "changedLeader":
      return { from: fields.lead, type: null, term: fields.term };
    default:
      return null;
  }
}

/** Returns the key under which the sender's lines index a message, or null if they cannot. */
function identifyMessage(to: string, { type, term }: Receipt, { kind, fields }: ParsedRaftLine) {
  // That line lacks the request's term, but shows the candidate's last entry.
  if (kind === "leaseNotExpired")
    return `request ${type} ${to} ${fields.messageLogTerm}/${fields.messageIndex}`;
  if (term === null || kind === "startedElectionForTransfer") return null;
  if (type === "MsgVote") return `request MsgVote ${to} ${term}`;
  if (type === "MsgPreVote") return `request MsgPreVote ${to} ${term - 1}`;
  if (kind.startsWith("receivedVote")) return `response MsgVote ${to} ${term}`;
  return `${type === null || isLeaderMessageType(type) ? "lead" : "term"} ${term}`;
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
