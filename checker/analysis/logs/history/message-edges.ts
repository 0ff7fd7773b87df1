/**
 * Matches each line that logs a received message with the sender's line for that message:
 *
 *     a1.log   a1 […] sent MsgVote request to b2 at term 8
 *     b2.log   b2 […] cast MsgVote for a1 […] at term 8
 *
 * The first line must have been written before the second, whatever their timestamps say. We use these
 * edges to estimate the offsets between clocks, so they must follow from IDs and terms alone, and never
 * from times.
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
 * A sender's line and a receiver's line match if they yield the same key. Only votes are logged by their
 * senders. Of any other message, we know only that its sender had entered or won its term.
 */
const messageKeys = {
  request: (type: string, to: string, senderTerm: number) => `request ${type} ${to} ${senderTerm}`,
  requestByLastEntry: (type: string, to: string, logTerm: number, index: number) =>
    `request ${type} ${to} ${logTerm}/${index}`,
  response: (requestType: string, to: string, term: number) =>
    `response ${requestType} ${to} ${term}`,
  anyAsLeader: (term: number) => `lead ${term}`,
  anyInTerm: (term: number) => `term ${term}`,
};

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
      if (known.at(-1)?.process !== line.process || line.parsed.kind === "sentVoteRequest")
        known.push(line);
      found.set(key, known);
    }
  }
  return found;
}

function listSentKeys({ kind, fields }: ParsedRaftLine): string[] {
  switch (kind) {
    case "sentVoteRequest": {
      const { type, to, term, logTerm, index } = fields;
      return [
        messageKeys.request(type, to, term),
        messageKeys.requestByLastEntry(type, to, logTerm, index),
      ];
    }
    case "castVote":
    case "rejectedVote":
      return [messageKeys.response(fields.type, fields.from, fields.term)];
    case "becameLeader":
      return [messageKeys.anyAsLeader(fields.term), messageKeys.anyInTerm(fields.term)];
    case "becameCandidate":
    case "becameFollower":
    case "newRaft":
      return [messageKeys.anyInTerm(fields.term)];
    default:
      return [];
  }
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
  // A line about a lease lacks the request's term, but shows the candidate's last entry.
  if (kind === "leaseNotExpired")
    return messageKeys.requestByLastEntry(
      fields.type,
      to,
      fields.messageLogTerm,
      fields.messageIndex,
    );
  if (term === null || kind === "startedElectionForTransfer") return null;

  if (type === "MsgVote") return messageKeys.request(type, to, term);
  // A pre-candidate logs its own term, but asks for the next.
  if (type === "MsgPreVote") return messageKeys.request(type, to, term - 1);
  if (kind === "receivedVote" || kind === "receivedVoteRejection")
    return messageKeys.response("MsgVote", to, term);

  const isFromLeader = type === null || isLeaderMessageType(type);
  return isFromLeader ? messageKeys.anyAsLeader(term) : messageKeys.anyInTerm(term);
}
