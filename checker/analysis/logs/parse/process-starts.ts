/**
 * Finds the lines at which a server's start-up begins. A whole start-up of etcd 3.4 looks like this:
 *
 *     recognized and used environment variable ETCD_NAME=a1     the preamble
 *     etcd Version: 3.4.23                                      stage "version"
 *     name = a1
 *     restarting member a1 in cluster 5f at commit index 7      stage "member"
 *     a1 switched to configuration voters=()
 *     a1 became follower at term 3
 *     newRaft a1 [peers: [], term: 3, …]                        stage "raft"
 *
 * A filter may leave any part of it, so a start is recognized at whichever stage comes first. The
 * lines that lead up to that stage are then added to it.
 */

import type { ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { LogRecord, StartupStage } from "./record.ts";

type Records = readonly LogRecord[];

/** Returns the index of the first record of each start-up. */
export function findProcessStarts(records: Records): ReadonlySet<number> {
  const starts = new Set<number>();
  const firstActivity = records.findIndex((record) => !mayPrecedeStartupStages(record));
  /** The stage that the start-up under way has reached, or null if none is under way. */
  let reached: StartupStage | null = null;

  for (const [i, record] of records.entries()) {
    const stage = record.startupStage;
    if (stage === null) {
      if (showsThatStartupIsOver(record)) reached = null;
      continue;
    }
    if (i === firstActivity) starts.add(0);
    else if (reached === null || stage <= reached) starts.add(findBeginning(records, i));
    reached = stage;
  }
  return starts;
}

/** Tests whether a record only describes the server, as the lines before its first stage may do. */
export const mayPrecedeStartupStages = ({ event, startupStage }: LogRecord): boolean =>
  startupStage === null &&
  (event?.kind === "name" || event?.kind === "setting" || event?.kind === "memberMap");

/** What Raft logs while it restores its state, before it has handled any message. */
const restoringLineKinds: ReadonlySet<ParsedRaftLine["kind"]> = new Set([
  "becameFollower",
  "switchedConfiguration",
  "switchedToJoint",
  "otherConfiguration",
]);

const showsThatStartupIsOver = (record: LogRecord): boolean =>
  record.source === "raft"
    ? !restoringLineKinds.has(record.parsed.kind)
    : record.event.kind === "peerActive";

/** Returns the index of the first record of the start-up whose first stage is `records[stageIndex]`. */
function findBeginning(records: Records, stageIndex: number): number {
  const raftKindAt = (i: number) => records[i]?.parsed?.kind;
  let first = stageIndex;

  // Before "newRaft", the library logs one line of each of these kinds. Any earlier configuration
  // belongs to the previous process.
  if (raftKindAt(first) === "newRaft") {
    if (raftKindAt(first - 1) === "becameFollower") first -= 1;
    if (raftKindAt(first - 1) === "switchedConfiguration") first -= 1;
  }

  const start = records[first]!;
  while (first > 0 && isPreambleOf(start, records[first - 1]!)) first -= 1;
  return first;
}

/** A setting that was logged longer than this before a start belongs to the previous process. */
const maxPreambleMs = 300;

function isPreambleOf(start: LogRecord, { event, timestamp, startupStage }: LogRecord): boolean {
  if (event?.kind === "started") return event.mode === "began" && startupStage === null;
  if (event?.kind !== "setting" || timestamp === null || start.timestamp === null) return false;
  return start.timestamp.ms - timestamp.ms < maxPreambleMs;
}
