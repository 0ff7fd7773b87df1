/** Defines the Raft messages, which mirror those of etcd's raftpb package. */

import type { CompactionPoint, Membership, NodeState, LogEntryRun } from "./node.ts";
import { noIndex, noTerm, type LogIndex, type NodeId, type Term } from "./ids.ts";
import type { Writable } from "./update.ts";

export const messageTypes = [
  "MsgProp",
  "MsgApp",
  "MsgAppResp",
  "MsgVote",
  "MsgVoteResp",
  "MsgPreVote",
  "MsgPreVoteResp",
  "MsgHeartbeat",
  "MsgHeartbeatResp",
  "MsgTransferLeader",
  "MsgTimeoutNow",
  "MsgSnap",
  "MsgSnapStatus",
  "MsgReadIndex",
  "MsgReadIndexResp",
] as const;

export type MessageType = (typeof messageTypes)[number];

/** A Raft message. As in raftpb, the fields that its type does not use are zero, false or empty. */
export interface Message {
  readonly type: MessageType;
  readonly from: NodeId;
  readonly to: NodeId;
  /**
   * The sender's term, except that pre-vote messages may carry the term of the proposed election.
   * It is 0 for MsgProp, MsgReadIndex, MsgSnapStatus and a local MsgTransferLeader.
   */
  readonly term: Term;
  readonly logTerm: Term;
  readonly index: LogIndex;
  readonly commit: LogIndex;
  readonly reject: boolean;
  readonly rejectHint: LogIndex;
  /**
   * The entries that follow `index` in a MsgApp. A MsgProp carries an entry only if it proposes a
   * membership change.
   */
  readonly entries: readonly LogEntryRun[];
  /**
   * An opaque context. It is "CampaignTransfer" in the vote requests of a leader transfer. In
   * heartbeats, ReadIndex messages and their responses, it identifies the read.
   */
  readonly context: string;
  /** The membership at `index`, in a MsgSnap. It is absent if the membership is fixed. */
  readonly membership?: Membership;
}

/** Returns the fields of a MsgSnap whose snapshot ends at this compaction point. */
export const buildSnapshotMessageFields = ({
  term,
  last,
  membership,
}: CompactionPoint): Partial<Message> => ({
  logTerm: term,
  index: last,
  ...(membership === undefined ? {} : { membership }),
});

/** Creates a message, by default at the sender's current term (raft.go `send`). */
export const createMessage = (
  to: NodeId,
  type: MessageType,
  sender: Pick<NodeState, "id" | "term">,
  fields: Partial<Omit<Message, "type" | "to">> = {},
): Message => {
  const message: Writable<Message> = {
    type,
    from: fields.from ?? sender.id,
    to,
    term: fields.term ?? sender.term,
    logTerm: fields.logTerm ?? noTerm,
    index: fields.index ?? noIndex,
    commit: fields.commit ?? noIndex,
    reject: fields.reject ?? false,
    rejectHint: fields.rejectHint ?? noIndex,
    entries: fields.entries ?? [],
    context: fields.context ?? "",
  };
  if (fields.membership !== undefined) message.membership = fields.membership;
  return message;
};
