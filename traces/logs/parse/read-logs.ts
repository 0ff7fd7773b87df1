/**
 * Builds a {@link LogHistory} from whatever an operator has collected: one log for each member, all
 * of them in one file, or a support bundle in which they lie among the logs of other programs.
 *
 * The logs pass through these stages. None changes its input.
 *
 *     log-file.ts      parses each file into records                ParsedLogFile
 *     select-logs.ts   sets aside the files of other programs       LogSelection
 *     members.ts       decides which member wrote each record       Attribution
 *     merge-logs.ts    joins each member's files, in order          MergedLog
 *     processes.ts     divides each member's log at its restarts    MemberHistory
 *     clusters.ts      sets aside the members of other clusters     LogHistory
 */

import { uniq } from "es-toolkit";

import {
  describeUnreadablePath,
  nameOfSource,
  openSource,
  type LogSource,
  type StreamedLogFile,
} from "#traces/logs/files/sources.ts";
import type { SourceLocation } from "#traces/logs/findings.ts";
import type {
  FileParseReport,
  LogHistory,
  MemberAlias,
  MemberHistory,
} from "#traces/logs/history/history.ts";
import type { MemberId, MemberKey } from "#traces/logs/history/identifiers.ts";
import { inferClusterSize, listMembersWithoutLog } from "#traces/logs/history/membership.ts";
import { detectSettings } from "#traces/logs/history/settings.ts";
import { groupToMap } from "#traces/util/group.ts";
import { err, type Result } from "#traces/util/result.ts";
import { inferIdsFromExits, selectMainCluster } from "./clusters.ts";
import { parseLogFiles } from "./log-file.ts";
import { assignMemberNames, type MemberNames } from "./member-names.ts";
import { attributeRecords, type Attribution } from "./members.ts";
import { mergeMemberLogs, type MergedLog } from "./merge-logs.ts";
import { splitIntoProcesses } from "./processes.ts";
import type { FileNote, LogRecord, MemberLogRecords, ParsedLogFile } from "./record.ts";
import { keepLargestRaftGroup, keepMostActiveMembers } from "./select-lines.ts";
import { classifySkippedFiles, describeUnsupportedInput, selectEtcdLogs } from "./select-logs.ts";
import { alignWarnings, assignMissingTimeZones, rollOverNewYear } from "./unify-timestamps.ts";
import { describeUnreadFile, isMostlyUnread } from "./unread.ts";

export interface LogReadOptions {
  /** Member names given by the user. They take precedence over names in the logs. */
  readonly members?: readonly MemberAlias[];
  /** The maximum number of records to keep from all files. The others are counted and dropped. */
  readonly maxRecords?: number;
  /** Is told from time to time how many lines of a file have been read, and null at the end. */
  readonly onProgress?: (reached: SourceLocation | null) => void;
}

/** A record and its analysis take about 2 kB, and an election has about 30 records. */
const defaultMaxRecords = 40_000;

/**
 * Parses logs into a history. The path "-" is standard input. Files without a supported log line
 * are skipped. If all files are skipped, the result is an error that gives the reason.
 */
export async function readHistoryFromFiles(
  sources: readonly LogSource[],
  options: LogReadOptions = {},
): Promise<Result<LogHistory>> {
  const { members: userAliases = [], maxRecords = defaultMaxRecords, onProgress } = options;

  const opened = openSources(sources);
  if (!opened.ok) return opened;
  const files = await parseLogFiles(dropManifests(opened.value), maxRecords, onProgress);
  onProgress?.(null);

  const garbled = files.find(({ report }) => isMostlyUnread(report));
  const hasReadableLog = files.some(({ report }) => report.raft > 0 && !isMostlyUnread(report));
  if (garbled !== undefined && !hasReadableLog) return err(describeUnreadFile(garbled.report));

  const selection = selectEtcdLogs(files);
  const history = buildHistory(selection.logs, userAliases);

  const showsAnyServer =
    history.members.length > 0 ||
    selection.logs.some(({ showsEtcd, serverWarnings }) => showsEtcd || serverWarnings.length > 0);
  if (!showsAnyServer) return err(describeUnsupportedInput(files));

  const skipped = classifySkippedFiles(selection, { isLogMissing: history.absent.length > 0 });
  return { ok: true, value: { ...history, ...skipped } };
}

function openSources(sources: readonly LogSource[]): Result<StreamedLogFile[]> {
  const opened: StreamedLogFile[][] = [];
  for (const source of sources) {
    try {
      opened.push(openSource(source));
    } catch (error) {
      return err(describeUnreadablePath(nameOfSource(source), error));
    }
  }
  return { ok: true, value: opened.flat() };
}

/**
 * The manifest of a pod quotes the last lines of its containers, which would look like the log of a
 * further member. A single file is read whatever its name.
 */
const dropManifests = (files: readonly StreamedLogFile[]): readonly StreamedLogFile[] =>
  files.length === 1 ? files : files.filter(({ name }) => !/\.ya?ml$/.test(name));

function buildHistory(
  etcdLogs: readonly ParsedLogFile[],
  userAliases: readonly MemberAlias[],
): LogHistory {
  const logs = keepLargestRaftGroup(rollOverNewYear(etcdLogs));

  const attribution = attributeRecords(logs);
  const { unattributed } = attribution;
  const { ids, memberLogs, notes: omissions } = keepMostActiveMembers(attribution.memberLogs);
  const names = assignMemberNames(memberLogs, unattributed, userAliases);

  const logsByMember = groupToMap(memberLogs, ({ id }) => id);
  const notes = [...omissions];
  const allMembers: MemberHistory[] = [];
  for (const id of ids) {
    const ownLogs = logsByMember.get(id)!;
    const merged = mergeMemberLogs(ownLogs);
    notes.push(...merged.notes);
    allMembers.push(createMember({ id, name: names.get(id) ?? id }, ownLogs, merged, unattributed));
  }

  const { cluster, outsiders } = selectMainCluster(allMembers);
  const zoned = assignMissingTimeZones(cluster);
  const inferredIds = inferIdsFromExits(zoned);
  const members = zoned
    .map((member) => applyInferredId(member, inferredIds, names))
    .sort((a, b) => (a.name < b.name ? -1 : 1));

  const isNameTaken = (name: string) => members.some((member) => member.name === name);
  return {
    members,
    otherClusterMembers: outsiders.map(({ name, id }) => (isNameTaken(name) ? id : name)),
    absent: listMembersWithoutLog(members, names, userAliases),
    clusterSize: inferClusterSize(members),
    unattributed: findLastIgnoredFault(unattributed, memberLogs),
    sources: logs.map((log) => completeReport(log, notes, attribution, cluster, inferredIds)),
  };
}

function createMember(
  { id, name }: Pick<MemberHistory, "id" | "name">,
  ownLogs: readonly MemberLogRecords[],
  merged: MergedLog,
  unattributed: readonly LogRecord[],
): MemberHistory {
  const ownFiles = new Set(ownLogs.map(({ file }) => file));
  const sharedEvents = unattributed
    .filter(({ location }) => ownFiles.has(location.file))
    .flatMap(({ event }) => event ?? []);
  const origins = uniq(
    ownLogs.flatMap(({ records }) => records).flatMap(({ origin }) => origin ?? []),
  );

  const lines = { ...splitIntoProcesses(merged.records), sharedEvents };
  return { name, id, origins, ...detectSettings(lines), ...lines };
}

type InferredIds = ReadonlyMap<MemberKey, MemberId>;

function applyInferredId(
  member: MemberHistory,
  inferredIds: InferredIds,
  names: MemberNames,
): MemberHistory {
  const id = inferredIds.get(member.id);
  return id === undefined ? member : { ...member, id, name: names.get(id) ?? member.name };
}

/** An exit or a stall could change the diagnosis, so the user must hear if its writer is unknown. */
function findLastIgnoredFault(
  unattributed: readonly LogRecord[],
  memberLogs: readonly MemberLogRecords[],
): SourceLocation | undefined {
  const memberFiles = new Set(memberLogs.map(({ file }) => file));
  const isFault = ({ event }: LogRecord) =>
    event?.kind === "panic" || event?.kind === "stopping" || event?.kind === "stalled";
  return unattributed.findLast((record) => isFault(record) && memberFiles.has(record.location.file))
    ?.location;
}

/** Adds to a file's report what the later stages have found. */
function completeReport(
  { report, serverWarnings }: ParsedLogFile,
  notes: readonly FileNote[],
  { writersOfWarnings, memberLogs }: Attribution,
  members: readonly MemberHistory[],
  inferredIds: InferredIds,
): FileParseReport {
  const ownNotes = notes.filter(({ file }) => file === report.file).map(({ message }) => message);
  const attributed = serverWarnings.map((warning) => ({
    writer: writersOfWarnings.get(warning) ?? null,
    ...warning,
  }));
  const logsInFile = memberLogs.filter(({ file }) => file === report.file);
  const aligned = alignWarnings(attributed, logsInFile, members).map(({ writer, ...warning }) => ({
    writer: writer && (inferredIds.get(writer) ?? writer),
    ...warning,
  }));
  return { ...report, warnings: [...report.warnings, ...ownNotes], serverWarnings: aligned };
}
