/**
 * Fast equality tests for logs, messages and a leader's progress.
 *
 * A random search compares every step of a module with that of its base, and a module usually builds
 * these parts anew, so `===` is not enough. `isJsonEqual` gives the same results, but is slower,
 * because it looks each field up by name. The `EveryField` types make it a compile error to add a field
 * without comparing it here.
 */

import type { Message } from "#model/raft/message.ts";
import type { LogEntryRun, PeerProgress, RaftLog } from "#model/raft/node.ts";
import type { EveryField } from "#model/raft/update.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";

export function areListsEqual<Item>(
  a: readonly Item[],
  b: readonly Item[],
  areEqual: (a: Item, b: Item) => boolean,
): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i += 1) if (a[i] !== b[i] && !areEqual(a[i]!, b[i]!)) return false;
  return true;
}

const areRunsEqual = (a: EveryField<LogEntryRun, "term" | "last" | "change">, b: LogEntryRun) =>
  a.term === b.term && a.last === b.last && isJsonEqual(a.change, b.change);

export const areLogsEqual = (a: EveryField<RaftLog, "base" | "runs">, b: RaftLog): boolean =>
  a === b || (isJsonEqual(a.base, b.base) && areListsEqual(a.runs, b.runs, areRunsEqual));

type PeerField =
  | "id"
  | "match"
  | "next"
  | "state"
  | "paused"
  | "recentActive"
  | "inflights"
  | "sentCommit"
  | "pendingSnapshot";

export const arePeersEqual = (a: EveryField<PeerProgress, PeerField>, b: PeerProgress): boolean =>
  a.id === b.id &&
  a.match === b.match &&
  a.next === b.next &&
  a.state === b.state &&
  a.paused === b.paused &&
  a.recentActive === b.recentActive &&
  a.sentCommit === b.sentCommit &&
  a.pendingSnapshot === b.pendingSnapshot &&
  isJsonEqual(a.inflights, b.inflights);

type MessageField =
  | "type"
  | "from"
  | "to"
  | "term"
  | "logTerm"
  | "index"
  | "commit"
  | "reject"
  | "rejectHint"
  | "entries"
  | "context"
  | "membership"
  | "own";

export const areMessagesEqual = (a: EveryField<Message, MessageField>, b: Message): boolean =>
  a.type === b.type &&
  a.from === b.from &&
  a.to === b.to &&
  a.term === b.term &&
  a.logTerm === b.logTerm &&
  a.index === b.index &&
  a.commit === b.commit &&
  a.reject === b.reject &&
  a.rejectHint === b.rejectHint &&
  a.context === b.context &&
  areListsEqual(a.entries, b.entries, areRunsEqual) &&
  isJsonEqual(a.membership, b.membership) &&
  isJsonEqual(a.own, b.own);
