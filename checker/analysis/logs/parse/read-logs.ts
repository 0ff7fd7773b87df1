/**
 * Builds a {@link LogHistory} from one log for each member, or from one file whose lines name their
 * hosts. The logs pass through these stages:
 *
 *     log-file.ts      parses each file into records
 *     select-logs.ts   sets aside the files of other programs
 *     writers.ts       decides which member wrote each record
 *     line-order.ts    joins each member's files, and refuses lines that are out of order
 *     processes.ts     divides each member's log at its restarts
 *     reset.ts         ends the logs where a member was restored or wiped
 */

import { sortBy } from "es-toolkit";

import {
  describeUnreadablePath,
  nameOfSource,
  openSource,
  type LogSource,
  type StreamedLogFile,
} from "#traces/files/sources.ts";
import type {
  LogHistory,
  MemberAlias,
  MemberHistory,
} from "#checker/analysis/logs/history/history.ts";
import {
  inferClusterSize,
  listMembersWithoutLog,
} from "#checker/analysis/logs/history/membership.ts";
import { detectSettings } from "#checker/analysis/logs/history/settings.ts";
import { startTimeout } from "#traces/util/timeout.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { orderDayAndMonth } from "./day-and-month.ts";
import { joinRotatedLogs, rejectOverlappingFiles } from "./line-order.ts";
import { parseLogFiles } from "./log-file.ts";
import { assignMemberNames } from "./member-names.ts";
import { splitIntoProcesses } from "./processes.ts";
import type { ParsedLogFile } from "./record.ts";
import { RecordLimit, type RecordTest } from "./record-limit.ts";
import { cutAtReset } from "./reset.ts";
import { clearSkippedFiles, selectEtcdLogs } from "./select-logs.ts";
import { assignMissingTimeZones, rollOverNewYear } from "./unify-timestamps.ts";
import { attributeRecords } from "./writers.ts";

export interface LogReadOptions {
  /** Member names given by the user. They take precedence over names in the logs. */
  readonly members?: readonly MemberAlias[];
  /** The maximum number of records to keep from all files. The others are counted and dropped. */
  readonly maxRecords?: number;
  /** Selects records that the caller does not read. At the limit, their repetitions go first, uncounted. */
  readonly isUnread?: RecordTest;
  /** Reading stops after this time. The history then says which files it has not read to their end. */
  readonly maxSeconds?: number | undefined;
}

/** A record and its analysis take about 2 kB, and an election has about 30 records. */
const defaultMaxRecords = 40_000;

/**
 * Parses logs into a history. The path "-" is standard input.
 *
 * @throws NoLogError if no file is a log of etcd.
 * @throws UsageError if a path does not exist, or the logs are garbled or out of order.
 */
export async function readLogs(
  sources: readonly LogSource[],
  options: LogReadOptions = {},
): Promise<LogHistory> {
  const { members: aliases = [], maxRecords = defaultMaxRecords, isUnread, maxSeconds } = options;
  const limit = new RecordLimit(maxRecords, isUnread);
  const timeout = startTimeout(maxSeconds);
  const opened = (await Promise.all(sources.map((source) => open(source, timeout)))).flat();
  const { logs, skipped } = selectEtcdLogs(await parseLogFiles(opened, limit, timeout));

  const dated = rollOverNewYear(orderDayAndMonth(logs));
  const { wholeMembers, names, unattributed } = buildMembers(dated, aliases);
  const { members, reset } = cutAtReset(wholeMembers);
  // Members that were restored separately can share an ID, so an overlap counts only before a reset.
  members.forEach(rejectOverlappingFiles);

  return clearSkippedFiles({
    members,
    absent: listMembersWithoutLog(members, names, aliases),
    clusterSize: inferClusterSize(members),
    reset,
    sources: logs.map(({ report }) => report),
    skipped,
    unattributed: unattributed.filter((record) => record.source === "server"),
  });
}

async function open(source: LogSource, timeout: AbortSignal): Promise<StreamedLogFile[]> {
  try {
    return await openSource(source, timeout);
  } catch (error) {
    throw new UsageError(describeUnreadablePath(nameOfSource(source), error));
  }
}

function buildMembers(logs: readonly ParsedLogFile[], aliases: readonly MemberAlias[]) {
  const { memberLogs, unattributed } = attributeRecords(logs);
  // Someone who pastes logs may state the release and the members' names above them.
  const names = assignMemberNames(memberLogs, unattributed, aliases);
  const sharedEvents = unattributed.flatMap(({ event }) => event ?? []);

  const members = [...Map.groupBy(memberLogs, ({ id }) => id)].map(([id, own]): MemberHistory => {
    const lines = { ...splitIntoProcesses(joinRotatedLogs(own)), sharedEvents };
    return { id, name: names.get(id) ?? id, ...detectSettings(lines), ...lines };
  });
  return { wholeMembers: sortBy(assignMissingTimeZones(members), ["name"]), names, unattributed };
}
