/** Matches each line that receives a message with the lines of the member that sent it. */

import type { History, MemberHistory, RaftLine } from "./history.ts";

/** A message from one member's line to another's. */
export interface MessageEdge {
  readonly from: string;
  /** The lines that may have sent the message, in order. Identical messages can be repeated. */
  readonly sent: readonly RaftLine[];
  readonly to: string;
  readonly received: RaftLine;
  /** The line has the message's term, so the message was sent after the first of these lines. */
  readonly isCertain: boolean;
}

export function findMessageEdges({ members, product }: History): readonly MessageEdge[] {
  const sendings = new Map(members.map((member) => [member.id, sendingsOf(member)]));
  return members.flatMap((member) =>
    member.raft.flatMap((received): readonly MessageEdge[] => {
      // Most terms in translated hashicorp/raft lines are estimates, which would match the wrong messages.
      if (product !== "etcd" && !received.inferred) return [];
      const receipt = receiptOf(member.id, received);
      const sent = receipt === null ? undefined : sendings.get(receipt.from)?.get(receipt.key);
      if (receipt === null || sent === undefined || receipt.from === member.id) return [];
      const isCertain = !received.inferred && received.parsed.kind !== "leaseNotExpired";
      return [{ from: receipt.from, sent, to: member.id, received, isCertain }];
    }),
  );
}

/** Indexes a member's lines by the keys of the messages that they may have sent. */
function sendingsOf({ raft }: MemberHistory): ReadonlyMap<string, readonly RaftLine[]> {
  const found = new Map<string, RaftLine[]>();
  const add = (line: RaftLine, ...keys: readonly string[]): void => {
    for (const key of keys) {
      const known = found.get(key) ?? [];
      // A process's messages are gone soon after its end. The next process has the same term, and logs
      // that.
      if (known.at(-1)?.process !== line.process || key.startsWith("ask")) known.push(line);
      found.set(key, known);
    }
  };
  for (const line of raft) {
    const { parsed } = line;
    switch (parsed.kind) {
      case "sentVoteRequest": {
        const { type, to, term, logTerm, index } = parsed.fields;
        add(line, `ask ${type} ${to} ${term}`, `ask ${type} ${to} ${logTerm}/${index}`);
        break;
      }
      case "castVote":
      case "rejectedVote":
        add(line, `answer ${parsed.fields.type} ${parsed.fields.from} ${parsed.fields.term}`);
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

/** Returns the sender and key of the message that a line received, or null. */
function receiptOf(own: string, { parsed }: RaftLine): Receipt | null {
  switch (parsed.kind) {
    case "higherTerm":
    case "lowerTerm": {
      const { type, from, messageTerm: term } = parsed.fields;
      if (type === "MsgVote") return { from, key: `ask MsgVote ${own} ${term}` };
      if (type === "MsgPreVote") return { from, key: `ask MsgPreVote ${own} ${term - 1}` };
      return { from, key: `${isLeaderMessageType(type) ? "lead" : "term"} ${term}` };
    }
    case "leaseNotExpired": {
      // A member that ignores a request prints its own term, not the request's.
      const { type, from, messageLogTerm, messageIndex } = parsed.fields;
      return { from, key: `ask ${type} ${own} ${messageLogTerm}/${messageIndex}` };
    }
    case "castVote":
    case "rejectedVote": {
      // A pre-vote is answered at the voter's own term, whatever the request's.
      const { type, from, term } = parsed.fields;
      return type === "MsgVote" ? { from, key: `ask MsgVote ${own} ${term}` } : null;
    }
    case "receivedVote":
    case "receivedVoteRejection": {
      const { type, from, term } = parsed.fields;
      return type === "MsgVoteResp" ? { from, key: `answer MsgVote ${own} ${term}` } : null;
    }
    case "electedLeader":
    case "changedLeader":
      return { from: parsed.fields.lead, key: `lead ${parsed.fields.term}` };
    default:
      return null;
  }
}

/** Only a leader sends these messages; any other only shows that its sender had the term. */
export const isLeaderMessageType = (type: string): boolean =>
  type === "MsgApp" || type === "MsgHeartbeat" || type === "MsgSnap" || type === "MsgTimeoutNow";

/** Lines about what a peer has of the leader's log, and about a transfer. */
export const leaderOnlyLineKinds: ReadonlySet<RaftLine["parsed"]["kind"]> = new Set([
  "transferStarted",
  "sentSnapshot",
  "snapshotFailed",
  "snapshotSucceeded",
  "pausedForSnapshot",
  "recoveredFromSnapshot",
  "decreasedProgress",
  "receivedAppendRejection",
]);
