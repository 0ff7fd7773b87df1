/** Classifies the messages of a trace, and names them for a reader, as in "ack of index 3" or "entries 2-4". */

import { isElectionType, isResponseType, isVoteRequestType } from "#model/raft/message.ts";
import type { TraceStep } from "#traces/format/documents.ts";
import type { TraceMessage } from "#traces/format/model-schema.ts";
import { formatOwnState } from "./values.ts";

export const receivedMessageOf = ({ action }: TraceStep) =>
  action.kind === "deliver" || action.kind === "duplicate" ? action.message : undefined;

/** Tests whether a message asks for a vote or a pre-vote. */
export const isVoteRequest = (message?: TraceMessage): boolean =>
  message !== undefined && isVoteRequestType(message.type);

/** Tests whether a message grants or rejects a vote or a pre-vote. */
export const isVoteResponse = (message?: TraceMessage): boolean =>
  message !== undefined && isElectionType(message.type) && isResponseType(message.type);

export function nameMessage({ own, ...message }: TraceMessage): string {
  if (own !== undefined) return `${nameMessage(message)} ${formatOwnState({ own })}`;
  const { type, index = 0, entries = [], reject } = message;
  if (reject) return "rejection";
  if (type === "MsgAppResp") return index === 0 ? "reply" : `ack of index ${index}`;
  if (type === "MsgSnap") return `snapshot up to index ${index}`;
  if (type !== "MsgApp") return nameMessageType(type);
  return entries.length === 0 ? "empty append" : nameEntries(index + 1, entries.at(-1)!.last);
}

export const nameEntries = (first: number, last: number): string =>
  first === last ? `entry ${last}` : `entries ${first}-${last}`;

const messageNouns: Readonly<Record<string, string>> = {
  MsgProp: "proposal",
  MsgApp: "append",
  MsgAppResp: "ack",
  MsgVote: "vote request",
  MsgVoteResp: "vote",
  MsgPreVote: "pre-vote request",
  MsgPreVoteResp: "pre-vote",
  MsgHeartbeat: "heartbeat",
  MsgHeartbeatResp: "heartbeat ack",
  MsgTransferLeader: "transfer request",
  MsgTimeoutNow: "request to campaign (MsgTimeoutNow)",
  MsgSnap: "snapshot",
  MsgSnapStatus: "snapshot report",
  MsgReadIndex: "read request",
  MsgReadIndexResp: "read index",
} satisfies Record<TraceMessage["type"], string>;

/** A type that the model lacks, such as one from a log or a module, keeps its own name. */
export const nameMessageType = (type: string): string => messageNouns[type] ?? type;
