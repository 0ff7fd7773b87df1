/** Defines the Raft messages, which mirror those of etcd's raftpb package. */

import type {
  CompactionPoint,
  Membership,
  NodeState,
  LogEntryRun,
  VariantModuleState,
} from "./node.ts";
import { noIndex, noTerm, type LogIndex, type NodeId, type Term } from "./ids.ts";
import type { Writable } from "./update.ts";

/**
 * A request comes from a leader or a candidate, and a response goes back to it or to a reader. A
 * follower forwards its clients' messages to the leader. A local message comes from the server.
 */
type MessageKind = "request" | "response" | "forwarded" | "local";
type MessageTopic = "election" | "replication" | "proposal" | "transfer" | "read";
/** `stepLeader`, `stepCandidate` or `stepFollower`. Vote requests are answered before these run. */
type Handler = "leader" | "candidate" | "follower";

const traits = <Kind extends MessageKind, const By extends Handler[], Reply extends string | null>(
  kind: Kind,
  topic: MessageTopic,
  handlers: By,
  response: Reply,
) => ({ kind, topic, handlers, response });

/** Every message type, with its traits (util.go). CONTRIBUTING.md explains how to add one. */
export const messageTraits = {
  MsgProp: traits("forwarded", "proposal", ["leader", "candidate", "follower"], null),
  MsgApp: traits("request", "replication", ["candidate", "follower"], "MsgAppResp"),
  MsgAppResp: traits("response", "replication", ["leader"], null),
  MsgVote: traits("request", "election", [], "MsgVoteResp"),
  MsgVoteResp: traits("response", "election", ["candidate"], null),
  MsgPreVote: traits("request", "election", [], "MsgPreVoteResp"),
  MsgPreVoteResp: traits("response", "election", ["candidate"], null),
  MsgHeartbeat: traits("request", "replication", ["candidate", "follower"], "MsgHeartbeatResp"),
  MsgHeartbeatResp: traits("response", "replication", ["leader"], null),
  MsgTransferLeader: traits("forwarded", "transfer", ["leader", "follower"], null),
  MsgTimeoutNow: traits("request", "transfer", ["candidate", "follower"], null),
  MsgSnap: traits("request", "replication", ["candidate", "follower"], "MsgAppResp"),
  MsgSnapStatus: traits("local", "replication", ["leader"], null),
  MsgReadIndex: traits("forwarded", "read", ["leader", "follower"], "MsgReadIndexResp"),
  MsgReadIndexResp: traits("response", "read", ["follower"], null),
};

type Traits = typeof messageTraits;
export type MessageType = keyof Traits;
export const messageTypes = Object.keys(messageTraits) as readonly MessageType[];

export type ResponseType = {
  [Type in MessageType]: Traits[Type]["kind"] extends "response" ? Type : never;
}[MessageType];

/** The types for which a handler needs no case. */
export type IgnoredBy<By extends Handler> = {
  [Type in MessageType]: By extends Traits[Type]["handlers"][number] ? never : Type;
}[MessageType];

export const isMessageType = (name: string): name is MessageType =>
  Object.hasOwn(messageTraits, name);

/** A type that a module declares has no traits, so the built-in rules only compare its term. */
export const traitsOf = (type: MessageType): { kind?: MessageKind; topic?: MessageTopic } =>
  messageTraits[type] ?? {};

export const isResponseType = (type: MessageType): type is ResponseType =>
  traitsOf(type).kind === "response";

/** Tests whether a type is a request or a response of a vote or a pre-vote. */
export const isElectionType = (type: MessageType): boolean => traitsOf(type).topic === "election";

export const isVoteRequestType = (type: MessageType): boolean =>
  isElectionType(type) && traitsOf(type).kind === "request";

/** Tests whether the receiver of this type takes the sender as its leader. */
export const announcesLeader = (type: MessageType): boolean =>
  traitsOf(type).topic === "replication" && traitsOf(type).kind === "request";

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
  /** The fields that a variant module has declared for this type. */
  readonly own?: VariantModuleState;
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
  if (fields.own !== undefined) message.own = fields.own;
  return message;
};
