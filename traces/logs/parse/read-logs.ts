/** Builds a {@link LogHistory} from files, directory trees, standard input, strings and streams. */

import { dirname } from "node:path";

import { difference, partition, sortBy, sumBy, uniq } from "es-toolkit";

import { groupToMap } from "#traces/util/group.ts";
import { err, type Result } from "#traces/util/result.ts";
import { formatValueForError } from "#traces/format/read.ts";
import type { LogHistory, MemberAlias, MemberHistory } from "#traces/logs/history/history.ts";
import { findPredecessor } from "#traces/logs/history/lineages.ts";
import {
  hasId,
  inferClusterSize,
  inferIdFromExit,
  listMembersWithoutLog,
  listMentionedIds,
} from "#traces/logs/history/membership.ts";
import type { ParsedLogFile } from "./record.ts";
import { isOwnDocument, isOwnTrace, parseLogFiles } from "./log-file.ts";
import { assignMemberNames } from "./member-names.ts";
import { groupLogRecordsByMember } from "./members.ts";
import { notText } from "#traces/logs/files/lines.ts";
import { mergeMemberLogFiles } from "./processes.ts";
import { assignMissingTimeZones, rollOverNewYear } from "./unify-timestamps.ts";
import { describeUnreadFile, isMostlyUnread } from "./unread.ts";
import {
  describeUnreadablePath,
  nameOfSource,
  openSource,
  type LogSource,
} from "#traces/logs/files/sources.ts";
import type { SourceLocation } from "#traces/logs/findings.ts";
import { detectSettings } from "#traces/logs/history/settings.ts";

export interface LogReadOptions {
  /** Member names given by the user. They take precedence over names in the logs. */
  readonly members?: readonly MemberAlias[];
  /** The maximum number of records to keep from all files. The others are counted and dropped. */
  readonly maxRecords?: number;
  /** Is told from time to time how many lines of a file have been read, and null at the end. */
  readonly onProgress?: (reached: SourceLocation | null) => void;
}

/**
 * The default for `maxRecords`. A record and its analysis take about 2 kB, and an election has about
 * 30 records.
 */
const defaultMaxRecords = 40_000;

/**
 * Parses logs into a history. The path "-" is standard input. Files without a supported log line
 * are skipped. If all files are skipped, the result is an error that gives the reason.
 */
export async function readHistoryFromFiles(
  sources: readonly LogSource[],
  options: LogReadOptions = {},
): Promise<Result<LogHistory>> {
  const { maxRecords = defaultMaxRecords, onProgress } = options;
  const files = [];
  for (const source of sources) {
    try {
      for (const file of openSource(source)) files.push(file);
    } catch (error) {
      return err(describeUnreadablePath(nameOfSource(source), error));
    }
  }
  // The manifest of a pod quotes the last lines of its containers, out of their context.
  const logFiles = files.filter(({ name }) => files.length === 1 || !/\.ya?ml$/.test(name));
  const { logs, readErrors } = await parseLogFiles(logFiles, maxRecords, onProgress);
  onProgress?.(null);
  const unread = logs.find(({ report }) => isMostlyUnread(report));
  if (
    unread !== undefined &&
    logs.every(({ report }) => report.raft === 0 || isMostlyUnread(report))
  )
    return err(describeUnreadFile(unread.report));
  // Other programs also warn and panic in etcd's formats, so such lines count only in a file that is
  // named like a log of etcd. The host's logs report exits.
  const patterns = logs.flatMap(({ isEtcdLog, report }) => (isEtcdLog ? dropNumbers(report) : []));
  const etcdLogs = logs.filter(({ isEtcdLog, report, records }) =>
    patterns.length === 0 || patterns.includes(dropNumbers(report))
      ? isEtcdLog || report.server + report.serverWarnings.length > 0 || isMostlyUnread(report)
      : records.some(({ event }) => event!.kind !== "panic" && event!.kind !== "stopping"),
  );
  rollOverNewYear(etcdLogs);
  keepLargestRaftGroup(etcdLogs);
  const history = buildHistory(etcdLogs, options);
  const hasWarnings = etcdLogs.some(({ report }) => report.serverWarnings.length > 0);
  if (patterns.length === 0 && !hasWarnings && history.members.length === 0)
    return err(describeUnsupportedInput(logs, readErrors));
  // A file may be a log in an unknown format if it is a rotation, or may be the missing log.
  const stems = etcdLogs.map(({ report }) => parseLogStem(report.file));
  const directories = etcdLogs.map(({ report }) => dirname(report.file));
  const otherFiles: string[] = [];
  for (const { report } of difference(logs, etcdLogs)) {
    const { file, lines } = report;
    const isBeside = parseLogStem(file) !== undefined && directories.includes(dirname(file));
    const isLikeMissing =
      history.absent.length > 0 && (isBeside || patterns.includes(dropNumbers(report)));
    const mayBeLog = stems.includes(parseLogStem(file) ?? file) || isLikeMissing;
    const isOtherKind = [notText, isOwnTrace, isOwnDocument].includes(readErrors.get(file) ?? "");
    if (isOtherKind && !mayBeLog) readErrors.delete(file);
    if (readErrors.has(file)) continue;
    if (lines > 0 && mayBeLog) readErrors.set(file, noEtcdLine);
    else otherFiles.push(file);
  }
  const unreadable = [...readErrors].map(([file, reason]) => ({ file, reason }));
  return { ok: true, value: { ...history, unreadable, otherFiles } };
}

export const noEtcdLine = "no line is in a format of etcd";

/** Returns the path up to ".log", which a log shares with its rotations. */
const parseLogStem = (file: string) => /^.*\.log\b(?=[^/\\]*$)/.exec(file)?.[0];

/** Returns what the paths of rotated logs, and of numbered members' logs, have in common. */
const dropNumbers = ({ file }: { file: string }) =>
  (parseLogStem(file) ?? file).replace(/\d+/g, "");

/**
 * Keeps only the Raft group with the most lines. Some databases run many groups in one process,
 * with the same member IDs, but a history describes a single group.
 */
function keepLargestRaftGroup(logs: readonly ParsedLogFile[]): void {
  const groups = logs.flatMap(({ records }) => records.flatMap(({ group }) => group ?? []));
  const [largest, ...others] = sortByFrequency(groups);
  if (others.length === 0) return;
  const names = others.slice(0, 5).join(", ") + (others.length > 5 ? ", …" : "");
  const message = `only Raft group ${largest} was analyzed; to analyze another group (${names}), pass only the lines of that group`;
  for (const log of logs) {
    log.records = log.records.filter(({ group }) => group === null || group === largest);
    log.report.warnings.push(message);
  }
}

/** Returns the distinct values, the most frequent first. */
const sortByFrequency = (values: readonly string[]): string[] =>
  sortBy([...groupToMap(values, (value) => value)], [([, all]) => -all.length]).map(([key]) => key);

/** Builds the error message for input that contains no supported logs. */
function describeUnsupportedInput(
  logs: readonly ParsedLogFile[],
  readErrors: ReadonlyMap<string, string>,
): string {
  const expected = "Expected a log of etcd.";
  if (readErrors.size > 0)
    return [...readErrors].map(([file, why]) => `${file}: cannot be read (${why}).`).join(" ");
  if (logs.length === 0) return `no files found. ${expected}`;
  const location = logs.length === 1 ? logs[0]!.report.file : `${logs.length} files`;
  if (logs.every(({ report }) => report.lines === 0))
    return `${location}: the input is empty. ${expected}`;

  const message = `${location}: found no Raft log lines, such as "… became follower at term 2". ${expected}`;
  const [closest] = logs.flatMap(({ report }) => report.unknown);
  if (closest === undefined) return message;
  return `${message} The closest match is line ${closest.line}: ${formatValueForError(closest.text)}`;
}

function buildHistory(logs: readonly ParsedLogFile[], options: LogReadOptions): LogHistory {
  const { memberLogs: allMemberLogs, unattributed } = groupLogRecordsByMember(logs);
  const writers = allMemberLogs.flatMap(({ id, records }) => records.map(() => id));
  const ids = new Set(sortByFrequency(writers).slice(0, maxMembers));
  const memberLogs = allMemberLogs.filter(({ id }) => ids.has(id));
  const names = assignMemberNames(memberLogs, unattributed, options.members ?? []);
  const warn = (file: string, message: string): void => {
    for (const { report } of logs) if (report.file === file) report.warnings.push(message);
  };
  const omitted = allMemberLogs.find(({ id }) => !ids.has(id));
  if (omitted !== undefined)
    warn(
      omitted.file,
      `the logs contain more than ${maxMembers} members; only the members with the most lines were analyzed`,
    );
  const members = [...ids].map((id): MemberHistory => {
    const ownLogs = memberLogs.filter((log) => log.id === id);
    const records = ownLogs.flatMap((log) => log.records);
    const files = new Set(ownLogs.map(({ file }) => file));
    const fileRecords = unattributed.filter(({ location }) => files.has(location.file));
    const log = {
      ...mergeMemberLogFiles(ownLogs, warn),
      sharedEvents: fileRecords.flatMap(({ event }) => event ?? []),
    };
    const origins = uniq(records.flatMap(({ origin }) => origin ?? []));
    return { name: names.get(id) ?? id, id, origins, ...detectSettings(log), ...log };
  });
  const [cluster = [], ...others] = groupIntoClusters(
    members.filter(({ raft, server }) => raft.length + server.length > 0),
  );
  assignMissingTimeZones(cluster);
  const identified = cluster.map((member) => {
    const id = inferIdFromExit(member, cluster);
    if (id === null) return member;
    for (const warning of logs.flatMap(({ report }) => report.serverWarnings))
      if (warning.writer === member.id) warning.writer = id;
    return { ...member, id, name: names.get(id) ?? member.name };
  });
  const sorted = identified.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const lost = unattributed
    .filter(({ event }) => ["panic", "stopping", "stalled"].includes(event?.kind ?? ""))
    .findLast(({ location }) => memberLogs.some(({ file }) => file === location.file));
  return {
    members: sorted,
    otherClusterMembers: others
      .flat()
      .map(({ name, id }) => (sorted.some((member) => member.name === name) ? id : name)),
    absent: listMembersWithoutLog(sorted, names, options.members ?? []),
    clusterSize: inferClusterSize(sorted),
    unattributed: lost?.location,
    sources: logs.map(({ report }) => report),
  };
}

/**
 * The maximum number of members to analyze, which bounds the cost of comparing them pairwise. Real
 * clusters are far smaller.
 */
const maxMembers = 200;

/**
 * Groups members into clusters, starting with the cluster that has the most Raft lines. Members
 * belong together if they mention each other or a common peer, or if one continues the other's log.
 * A member that mentions no peer, or not its own ID, joins the first cluster.
 */
function groupIntoClusters(members: readonly MemberHistory[]): MemberHistory[][] {
  let clusters: { ids: ReadonlySet<string>; members: MemberHistory[] }[] = [];
  const [withPeers, withoutPeers] = partition(
    members,
    (m) => hasId(m) && listMentionedIds(m).size > 1,
  );
  for (const member of withPeers) {
    const ids = [...listMentionedIds(member), findPredecessor(member, members)?.id ?? member.id];
    const [linked, apart] = partition(clusters, (other) => ids.some((id) => other.ids.has(id)));
    const merged = [...linked.toReversed().flatMap((other) => other.members), member];
    const all = new Set([...ids, ...linked.flatMap((other) => [...other.ids])]);
    clusters = [...apart, { ids: all, members: merged }];
  }
  // A group that mentions fewer than three member IDs, and whose logs show neither a leader nor a
  // cluster size, is not enough evidence of a separate cluster. It is merged into the largest
  // cluster.
  const hasLeader = ({ raft }: MemberHistory): boolean =>
    raft.some(({ parsed }) => /^(?:elected|changed)Leader/.test(parsed.kind));
  const [fragments, distinct] = partition(
    clusters,
    (cluster) =>
      cluster.ids.size < 3 &&
      inferClusterSize(cluster.members) === null &&
      !cluster.members.some(hasLeader),
  );
  const groups = distinct.map((cluster) => cluster.members);
  const [largest = [], ...others] = sortBy(groups, [
    (group) => -sumBy(group, (m) => m.raft.length),
  ]);
  const attached = [...fragments.flatMap((fragment) => fragment.members), ...withoutPeers];
  return [[...largest, ...attached], ...others];
}
