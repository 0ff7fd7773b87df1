/**
 * Finds the writer of a file in which no line states an ID. The last lines of etcd 3.4 before an exit state none:
 *
 *     m1-previous.log   host-m1 etcd[901]: received terminated signal, shutting down...
 *     m1.log            host-m1 etcd[938]: 4fff6b9c037c2375 became candidate at term 2
 *
 * Taken for a member of its own, the first file would make m1 count twice. The two are of one member if they
 * name the same host or have the same name, and one ends before the other begins.
 */

import { uniq } from "es-toolkit";

import type { MemberLogRecords } from "./record.ts";

/** Returns the logs in the same order. One without an ID gets the key of those that it continues or precedes. */
export function joinUnidentifiedLogs(logs: readonly MemberLogRecords[]): MemberLogRecords[] {
  const byPlace = Map.groupBy(logs, findPlace);
  return logs.map((log) => {
    if (isIdentified(log)) return log;
    const related = byPlace.get(findPlace(log))!;
    const [id = related[0]!.id, ...otherIds] = uniq(
      related.filter(isIdentified).map((each) => each.id),
    );
    const isOneWriter = otherIds.length === 0 && !reportsOn(log, id) && areConsecutive(related);
    return isOneWriter ? { ...log, id } : log;
  });
}

const isIdentified = ({ id, file }: MemberLogRecords): boolean => id !== file;

/** Matches what tells one member's files apart, as in `-previous.log` or `.log.1.gz`. */
const suffixOfPart = /(?:[-_.]prev(?:ious)?)?(?:\.(?:log|txt)\b[^/\\]*)?$/;

/** Returns the host or pod that all lines are marked with, or else the path without its suffix. */
function findPlace({ file, records }: MemberLogRecords): string {
  const origins = uniq(records.map(({ origin }) => origin));
  return (origins.length === 1 ? origins[0] : null) ?? file.replace(suffixOfPart, "");
}

const reportsOn = ({ records }: MemberLogRecords, id: string): boolean =>
  records.some(({ event }) => event !== undefined && "peer" in event && event.peer === id);

/** Several members can run on one host, but their logs then overlap. */
function areConsecutive(logs: readonly MemberLogRecords[]): boolean {
  const periods = logs
    .map(({ records }) => ({
      startMs: records[0]!.timestamp?.ms ?? -Infinity,
      endMs: records.at(-1)!.timestamp?.ms ?? Infinity,
    }))
    .sort((a, b) => a.startMs - b.startMs);
  return periods.slice(1).every(({ startMs }, i) => startMs >= periods[i]!.endMs);
}
