/**
 * Reads the membership changes in the logs, and finds a removal that made an outage possible.
 *
 * A cluster of three tolerates one failure. After a removal, two voters remain, a quorum is still two,
 * and so even a planned restart stops the cluster:
 *
 *     b.log   10:11:39  removed member a1 from cluster
 *     c.log   10:11:47  received signal; shutting down
 *     b.log   10:11:49  b2 stepped down to follower since quorum is not active
 */

import type { HistoryEvent } from "#checker/analysis/logs/history/causal-order.ts";
import type { LogLine, MemberHistory } from "#checker/analysis/logs/history/history.ts";
import type { Cause } from "./cause.ts";
import { isSilenceOf } from "./evidence.ts";
import { sliceByTime } from "./facts.ts";
import type { Logs } from "./logs.ts";
import { findBeginning, findEarliestFaultMs, type Outage } from "./outage.ts";

export interface Removal {
  /** The name of the member that was removed. */
  readonly member: string;
  /** The first line that reports the removal. */
  readonly source: HistoryEvent;
  /** It is null if the member was the leader, whose removal causes an election at any cluster size. */
  readonly remainingVoters: number | null;
}

/** Returns the removal of the leader, if that is why the others stopped hearing from it. */
export function findRemovalOfLeader(cause: Cause, outage: Outage, logs: Logs): Removal | null {
  const { formerLeader, trigger } = outage;
  if (formerLeader === null || !isSilenceOf(formerLeader, cause)) return null;
  const leadIn = sliceByTime(logs.order.all, findEarliestFaultMs(outage), trigger.timeMs);
  const source = leadIn.find(({ line, member }) => {
    const id = readRemovedMember(line, member);
    return id !== null && logs.nameOf(id) === formerLeader;
  });
  return source === undefined ? null : { member: formerLeader, source, remainingVoters: null };
}

/** Returns the last membership change before an outage, if it was a removal that cost the cluster its tolerance. */
export function findContributingRemoval(cause: Cause, outage: Outage, logs: Logs): Removal | null {
  // A campaign lists the voters, and before etcd 3.4 nothing else does.
  const voters = logs.listVoters(outage.trigger.timeMs + outage.timeoutMs);
  if (voters === null || !wouldOneMoreVoterHelp(cause, voters.length)) return null;

  const earlier = sliceByTime(logs.order.all, 0, findBeginning(outage, logs).timeMs);
  const lastAddition = earlier.findLastIndex(
    ({ line, member }) => readAddedMember(line, member) !== null,
  );
  const removals = earlier.slice(lastAddition + 1).flatMap((source) => {
    const id = readRemovedMember(source.line, source.member);
    return id === null ? [] : { id, source };
  });

  const id = removals.at(-1)?.id;
  if (id === undefined || voters.includes(id)) return null;
  const { source } = removals.find((removal) => removal.id === id)!;
  return { member: logs.nameOf(id), source, remainingVoters: voters.length };
}

function wouldOneMoreVoterHelp(cause: Cause, voters: number): boolean {
  switch (cause.kind) {
    // With exactly half of the voters down, one more voter would have completed the same quorum.
    case "noQuorum":
      return 2 * cause.downtimes.length === voters;
    // With two voters, there is no leader for as long as either is away.
    case "leaderHeardNoQuorum":
    case "leaderExited":
    case "leaderRestarted":
    case "timeout":
      return voters === 2;
    default:
      return false;
  }
}

/** Returns the ID of the member whose removal a line reports, or null if it reports none or replays one. */
export function readRemovedMember(line: LogLine, writer: MemberHistory): string | null {
  if (line.source !== "server" || line.event.kind !== "removed") return null;
  if (line.event.member === null) return writer.id;
  return isReplayed(line, writer) ? null : line.event.member;
}

/** Returns the ID of the member whose addition a line reports, or null if it reports none or replays one. */
export function readAddedMember(line: LogLine, writer: MemberHistory): string | null {
  if (line.source !== "server" || line.event.kind !== "memberMap") return null;
  if (!line.text.startsWith("added member") || isReplayed(line, writer)) return null;
  return line.event.entries.find((entry) => entry.kind === "idAndUrl")?.id ?? null;
}

/** A member that starts replays all past changes of membership, before it has found a leader. */
function isReplayed(line: LogLine, { raft }: MemberHistory): boolean {
  const latest = raft.findLast(
    ({ order, parsed }) =>
      order < line.order && (parsed.kind === "newRaft" || parsed.source === "node"),
  );
  return latest?.parsed.kind === "newRaft";
}
