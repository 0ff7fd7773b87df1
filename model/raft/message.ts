/** Raft messages, as in raftpb. */

import type { CompactionPoint, Membership, NodeState, LogEntryRun } from "./node.ts";
import type { LogIndex, NodeId, Term } from "./ids.ts";
import { noIndex, noTerm } from "./ids.ts";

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

/** One message; fields a type does not use are zero, false or empty, as in raftpb. */
export interface Message {
  readonly type: MessageType;
  readonly from: NodeId;
  readonly to: NodeId;
  /** 0 for MsgProp, MsgReadIndex and a local MsgTransferLeader. */
  readonly term: Term;
  readonly logTerm: Term;
  readonly index: LogIndex;
  readonly commit: LogIndex;
  readonly reject: boolean;
  readonly rejectHint: LogIndex;
  /** MsgApp: the entries after `index`, as runs. MsgProp: its one entry, if that changes the membership. */
  readonly entries: readonly LogEntryRun[];
  /**
   * "CampaignTransfer" in the vote requests of a leader transfer. In heartbeats, ReadIndex messages
   * and their responses, it identifies the read.
   */
  readonly context: string;
  /** MsgSnap: the membership at `index`, where it can change. */
  readonly membership?: Membership;
}

/** Returns the fields of a MsgSnap for a log that begins at this base. */
export const snapshotMessageFields = ({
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
  sender: NodeState,
  fields: Partial<Message> = {},
): Message => ({
  type,
  from: sender.id,
  to,
  term: sender.term,
  logTerm: noTerm,
  index: noIndex,
  commit: noIndex,
  reject: false,
  rejectHint: noIndex,
  entries: [],
  context: "",
  ...fields,
});
