/**
 * Lists the kinds of line that an unhealthy cluster repeats endlessly, but that no invariant needs. A
 * slow disk, for example, can add this one every second for weeks:
 *
 *     W | wal: sync duration of 1.2s, expected less than 1s
 *
 * If the logs are too long to keep in memory, `validate` drops repetitions of these lines first, and
 * can still reach a verdict. Any kind that is not listed here is assumed to matter.
 */

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { LogLine } from "#checker/analysis/logs/history/history.ts";
import type { LogRecord } from "#checker/analysis/logs/parse/record.ts";

export const unreadRaftKinds: ReadonlySet<ParsedRaftLine["kind"]> = new Set([
  // Refused requests of clients
  "droppedProposal",
  "droppedProposalInTransfer",
  "droppedTransfer",
  "droppedReadIndex",
  "notForwarding",
  // Timeouts without a campaign
  "tickMissed",
  "alreadyLeader",
  "changeNotApplied",
  "notPromotable",
  // Replication
  "foundConflict",
  "replacedUnstable",
  "truncatedUnstable",
  "rejectedAppend",
  "receivedAppendRejection",
  "ignoredAppends",
  "decreasedProgress",
  "noProgress",
  // Snapshots
  "sentSnapshot",
  "heldBackSnapshot",
  "pausedForSnapshot",
  "recoveredFromSnapshot",
  "snapshotSucceeded",
  "snapshotFailed",
  "restoringSnapshot",
  "restoredSnapshot",
  "fastForwarded",
  "tookSnapshot",
  "ignoredSnapshot",
  "olderSnapshot",
  // Attempts to transfer the leadership
  "transferStarted",
  "transferAlreadyPending",
  "transferAborted",
  "transferToSelf",
  "transferToLearner",
  "sentTimeoutNow",
  "sentTimeoutNowAtOnce",
  "ignoredTimeoutNow",
  "timeoutNowToLearner",
]);

/** Tests whether `validate` needs only the first and the last of many records like this one. */
export function isUnreadByInvariants(record: LogRecord | LogLine): boolean {
  if (record.source === "raft") return unreadRaftKinds.has(record.parsed.kind);
  return record.event.kind === "stalled" || "peer" in record.event;
}
