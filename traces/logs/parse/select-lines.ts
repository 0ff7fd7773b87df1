/**
 * Narrows logs down to what one history can describe: a single Raft group, with a bounded number of
 * members. The user is told what was left out.
 */

import { sortBy } from "es-toolkit";

import type { MemberKey } from "#traces/logs/history/identifiers.ts";
import { groupToMap } from "#traces/util/group.ts";
import type { FileNote, LogRecord, MemberLogRecords, ParsedLogFile } from "./record.ts";

const maxNamedGroups = 5;

/**
 * Keeps only the Raft group with the most lines. Some databases run many groups in one process, with
 * the same member IDs. Taken together, these lines would show a term that decreases:
 *
 *     1 became leader at term 3 channel=sales node=1
 *     1 became follower at term 2 channel=system node=1
 */
export function keepLargestRaftGroup(logs: readonly ParsedLogFile[]): readonly ParsedLogFile[] {
  const groups = logs.flatMap(({ records }) => records.flatMap((record) => groupOf(record) ?? []));
  const [largest, ...others] = sortByFrequency(groups);
  if (others.length === 0) return logs;

  const ellipsis = others.length > maxNamedGroups ? ", …" : "";
  const names = others.slice(0, maxNamedGroups).join(", ") + ellipsis;
  const note = `only Raft group ${largest} was analyzed; to analyze another group (${names}), pass only the lines of that group`;
  const isKept = (record: LogRecord) => groupOf(record) === null || groupOf(record) === largest;
  return logs.map((log) => ({
    ...log,
    records: log.records.filter(isKept),
    report: { ...log.report, warnings: [...log.report.warnings, note] },
  }));
}

const groupOf = (record: LogRecord) => (record.source === "raft" ? record.group : null);

/** Bounds the cost of comparing members pairwise. Real clusters are far smaller. */
const maxMembers = 200;

interface KeptMembers {
  /** The member with the most records comes first. */
  readonly ids: ReadonlySet<MemberKey>;
  readonly memberLogs: readonly MemberLogRecords[];
  readonly notes: readonly FileNote[];
}

export function keepMostActiveMembers(allLogs: readonly MemberLogRecords[]): KeptMembers {
  const writers = allLogs.flatMap(({ id, records }) => records.map(() => id));
  const ids = new Set(sortByFrequency(writers).slice(0, maxMembers));
  const memberLogs = allLogs.filter(({ id }) => ids.has(id));

  const omitted = allLogs.find(({ id }) => !ids.has(id));
  if (omitted === undefined) return { ids, memberLogs, notes: [] };
  const message = `the logs contain more than ${maxMembers} members; only the members with the most lines were analyzed`;
  return { ids, memberLogs, notes: [{ file: omitted.file, message }] };
}

/** Returns the distinct values, the most frequent first. */
function sortByFrequency<Value>(values: readonly Value[]): Value[] {
  const groups = [...groupToMap(values, (value) => value)];
  return sortBy(groups, [([, occurrences]) => -occurrences.length]).map(([value]) => value);
}
