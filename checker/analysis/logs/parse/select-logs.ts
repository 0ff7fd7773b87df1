/**
 * Decides which of the files are logs of etcd. A directory may hold:
 *
 *     etcd-1.log      has a line that only etcd writes    is read
 *     notes.md        has none                            is skipped
 *     etcd-2.log      has none, but is named like a log   is skipped, and may hide an outage if a member has no log
 */

import { basename } from "node:path";

import { partition, uniq } from "es-toolkit";

import type { LogHistory, SkippedFile } from "#checker/analysis/logs/history/history.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun, formatList } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { NoLogError, UnreadableLogsError } from "./errors.ts";
import type { ParsedLogFile } from "./record.ts";

/** @throws UsageError if there is no log, or one is garbled or has several Raft groups. */
export function selectEtcdLogs(files: readonly ParsedLogFile[]) {
  files.forEach(rejectGarbledLines);
  const [logs, others] = partition(files, ({ showsEtcd }) => showsEtcd);
  logs.forEach(rejectUndecodedPart);
  rejectSeveralGroups(logs);

  const skipped = others.map(describeSkippedFile);
  if (logs.length > 0) return { logs, skipped };

  const example = skipped.find(({ mayBeLog }) => mayBeLog) ?? skipped[0];
  throw new NoLogError(example ? `${example.file}: ${example.reason}` : "no files were found");
}

function describeSkippedFile({ report, readFailure }: ParsedLogFile): SkippedFile {
  const { file, lines, warnings } = report;
  const isNamedLikeText = /\.(?:log|journal|txt|out|[ct]sv|(?:nd)?jsonl?)\b/i.test(basename(file));
  const isDamaged =
    readFailure?.kind === "unreadable" || (readFailure?.kind === "notText" && isNamedLikeText);
  const isNamedLikeLog = /\.(?:log|journal)\b/i.test(basename(file));
  const mayBeLog = isDamaged || (isNamedLikeLog && readFailure?.kind !== "notALog");

  let reason = lines === 0 ? "the input is empty" : "no line is in a format of etcd";
  if (readFailure !== null) reason = `cannot be read (${readFailure.reason})`;
  else if (warnings.length > 0) reason = warnings[0]!;
  return { file, reason, isDamaged, mayBeLog };
}

/**
 * Stops treating skipped files as possible logs once every member has a log. They must then belong to
 * other programs, whatever their names.
 */
export function clearSkippedFiles(history: LogHistory): LogHistory {
  const { members, absent, clusterSize, skipped } = history;
  const hasEveryLog = absent.length === 0 && members.length >= (clusterSize ?? usualClusterSize);
  if (!hasEveryLog) return history;
  return { ...history, skipped: skipped.map((file) => ({ ...file, mayBeLog: file.isDamaged })) };
}

const usualClusterSize = 3;

/** An excerpt may cut its first and its last line. */
const maxCutLines = 2;

function rejectGarbledLines({ report }: ParsedLogFile): void {
  const { file, raft, unknownCount, firstUnknownLine } = report;
  if (unknownCount <= Math.max(raft, maxCutLines)) return;
  throw new UnreadableLogsError(
    `${file}:${firstUnknownLine}: ${formatCountWithNoun(unknownCount, "Raft line")} are cut, spread over several lines, or in an unknown wording`,
  );
}

function rejectUndecodedPart({ report: { file, lines }, readFailure }: ParsedLogFile): void {
  if (readFailure?.kind !== "notText") return;
  throw new UsageError(
    `${toPlainLine(file)}:${lines}: what follows is ${readFailure.reason}. Save that part as a file of its own, in UTF-8.`,
  );
}

/** Some databases run many groups in one process, with the same member IDs in each. */
function rejectSeveralGroups(logs: readonly ParsedLogFile[]): void {
  const records = logs.flatMap((log) => log.records).filter((record) => record.source === "raft");
  const groups = uniq(records.flatMap(({ group }) => group ?? []));
  if (groups.length < 2) return;
  throw new UnreadableLogsError(
    `the logs mix the Raft groups ${formatList(groups)}, but must have the lines of only one`,
  );
}
