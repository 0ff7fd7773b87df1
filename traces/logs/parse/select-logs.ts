/**
 * Decides which of the files are logs of etcd, and which of the others the user must hear about. A
 * support bundle may hold:
 *
 *     etcd-1.log      has Raft's lines                 a log of etcd
 *     etcd-2.log      has only "panic: …"              a log of etcd, since it is named like one
 *     kubelet.log     has only "panic: …"              another file
 *     etcd-1.log.1    has no line that we can parse    unreadable, since it is probably a rotation
 *
 * Another file is merely listed. An unreadable one may hide an outage, and prevents an all-clear.
 */

import { dirname } from "node:path";

import { partition, uniqBy } from "es-toolkit";

import { formatValueForError } from "#traces/format/schema-errors.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import type { FilePath } from "#traces/logs/history/identifiers.ts";
import type { LogRecord, ParsedLogFile } from "./record.ts";
import { isMostlyUnread, noEtcdLine } from "./unread.ts";

export interface LogSelection {
  /** All files, in the order in which they were given. */
  readonly files: readonly ParsedLogFile[];
  /** The files whose lines are analyzed. */
  readonly logs: readonly ParsedLogFile[];
}

/**
 * Selects the files whose lines count. Other Go programs warn, panic and shut down in the same words
 * as etcd, so such lines count only in a file that is named like a log of etcd.
 */
export function selectEtcdLogs(files: readonly ParsedLogFile[]): LogSelection {
  const etcdPatterns = collectEtcdPathPatterns(files);

  function isLog({ showsEtcd, report, records, serverWarnings }: ParsedLogFile): boolean {
    // If no file is certainly etcd's, there is nothing to compare a name with.
    const isNamedLikeLog = etcdPatterns.size === 0 || etcdPatterns.has(toPathPattern(report.file));
    if (!isNamedLikeLog) return records.some(isAboutEtcdWhereverLogged);
    return showsEtcd || report.server > 0 || serverWarnings.length > 0 || isMostlyUnread(report);
  }
  return { files, logs: files.filter(isLog) };
}

/** For example, the host's own log reports a reboot, or that the kernel has killed etcd. */
const isAboutEtcdWhereverLogged = ({ event }: LogRecord): boolean =>
  event?.kind !== "panic" && event?.kind !== "stopping";

/**
 * Lists the files that could not be read, and those that were read but are not logs of etcd.
 *
 * @param isLogMissing - Whether the logs mention a member whose own log was not found.
 */
export function classifySkippedFiles(
  selection: LogSelection,
  { isLogMissing }: { readonly isLogMissing: boolean },
): Required<Pick<LogHistory, "unreadable" | "otherFiles">> {
  const logs = new Set(selection.logs);
  const mayBeLog = createLogPathTest(selection.logs, isLogMissing);

  const [failed, read] = partition(selection.files, (file) => {
    const { readFailure, report } = file;
    if (readFailure === null) return false;
    return readFailure.kind === "unreadable" || logs.has(file) || mayBeLog(report.file);
  });
  const skipped = read.filter((file) => !logs.has(file)).map(({ report }) => report);
  const [inUnknownFormat, others] = partition(
    skipped,
    ({ file, lines }) => lines > 0 && mayBeLog(file),
  );

  const unreadable = [
    ...listReadFailures(failed),
    ...inUnknownFormat.map(({ file }) => ({ file, reason: noEtcdLine })),
  ];
  return {
    unreadable: uniqBy(unreadable, ({ file }) => file),
    otherFiles: others.map(({ file }) => file),
  };
}

/** Returns a test of whether a path suggests a rotation of a known log, or the log that is missing. */
function createLogPathTest(
  logs: readonly ParsedLogFile[],
  isLogMissing: boolean,
): (path: FilePath) => boolean {
  const etcdPatterns = collectEtcdPathPatterns(logs);
  const stems = new Set(logs.map(({ report }) => parseLogStem(report.file)));
  const directories = new Set(logs.map(({ report }) => dirname(report.file)));

  return (path) => {
    const stem = parseLogStem(path);
    if (stem !== null && stems.has(stem)) return true;
    if (!isLogMissing) return false;

    // The names of members need not differ only in digits, so any ".log" beside the others counts.
    const isLogBesideOthers = stem !== null && directories.has(dirname(path));
    return isLogBesideOthers || etcdPatterns.has(toPathPattern(path));
  };
}

/** Returns the part that a log shares with its rotations: "a/etcd.log" for "a/etcd.log.1.gz". */
const parseLogStem = (path: FilePath): string | null =>
  /^.*\.log\b(?=[^/\\]*$)/.exec(path)?.[0] ?? null;

/** Returns what the logs of numbered members have in common: "m/etcd.log" for "m2/etcd.log.1". */
const toPathPattern = (path: FilePath): string => (parseLogStem(path) ?? path).replace(/\d+/g, "");

const collectEtcdPathPatterns = (files: readonly ParsedLogFile[]): ReadonlySet<string> =>
  new Set(files.filter((file) => file.showsEtcd).map(({ report }) => toPathPattern(report.file)));

const listReadFailures = (files: readonly ParsedLogFile[]) =>
  files.flatMap(({ report, readFailure }) =>
    readFailure === null ? [] : [{ file: report.file, reason: readFailure.reason }],
  );

/** Builds the error message for input that contains no log of etcd. */
export function describeUnsupportedInput(files: readonly ParsedLogFile[]): string {
  const failures = uniqBy(listReadFailures(files), ({ file }) => file);
  if (failures.length > 0)
    return failures.map(({ file, reason }) => `${file}: cannot be read (${reason}).`).join(" ");

  const expected = "Expected a log of etcd.";
  const [first] = files;
  if (first === undefined) return `no files found. ${expected}`;

  const location = files.length === 1 ? first.report.file : `${files.length} files`;
  if (files.every(({ report }) => report.lines === 0))
    return `${location}: the input is empty. ${expected}`;

  const message = `${location}: found no Raft log lines, such as "… became follower at term 2". ${expected}`;
  const [closest] = files.flatMap(({ report }) => report.unknown);
  if (closest === undefined) return message;
  return `${message} The closest match is line ${closest.line}: ${formatValueForError(closest.text)}`;
}
