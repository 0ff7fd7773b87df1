/** Recognizes input in which Raft's lines are hidden or unreadable, so that silence proves nothing. */

import { formatCountWithNoun, formatList } from "#traces/util/format.ts";
import type { FileParseReport, LogHistory } from "#traces/logs/history/history.ts";
import { lacksRaftLines } from "#traces/logs/history/member-summary.ts";

/** The reason that is given for a file that is named like a log, but has no known line. */
export const noEtcdLine = "no line is in a format of etcd";

/** An excerpt may cut its first and its last line. */
const maxCutLines = 2;

export const isMostlyUnread = ({
  raft,
  unknownCount,
}: Pick<FileParseReport, "raft" | "unknownCount">): boolean =>
  unknownCount > Math.max(raft, maxCutLines);

export function describeUnreadFile({
  file,
  unknown,
  unknownCount,
}: Pick<FileParseReport, "file" | "unknown" | "unknownCount">): string {
  const lines = formatCountWithNoun(unknownCount, "Raft line");
  return `${lines} could not be read: give one whole entry per line, as "journalctl -u etcd --no-pager" and "jq -c" do. The first is ${file}:${unknown[0]!.line}.`;
}

/** The lines that Raft logs as warnings. */
const warningKinds = ["quorumNotActive", "tickMissed", "changeNotApplied", "notPromotable"];

/** Says which of Raft's lines were not read and what to do about it, or returns null. */
export function describeUnreadInput(history: LogHistory): string | null {
  const { sources, members, absent, unreadable = [] } = history;
  const verbose = members.filter(({ raft }) =>
    raft.some(({ parsed }) => !warningKinds.includes(parsed.kind)),
  );
  const unread = sources.find(
    (source) => isMostlyUnread(source) || (verbose.length === 0 && source.unknownCount > 0),
  );
  if (unread !== undefined) return describeUnreadFile(unread);
  const files = formatList(unreadable.map(({ file }) => file));
  if (unreadable.length > 0)
    return `${formatCountWithNoun(unreadable.length, "file")} could not be read: make ${files} readable, or leave ${unreadable.length === 1 ? "it" : "them"} out.`;
  // Any other file adds nothing if Raft's lines were read for every member.
  if (verbose.length > 0 && verbose.length === members.length + absent.length) return null;
  const verboseFiles = new Set(
    verbose.flatMap(({ raft, server }) =>
      [...raft, ...server].map(({ location }) => location.file),
    ),
  );
  const hidden = sources.filter(
    ({ file, lastInfoTimes, serverWarnings }) =>
      lastInfoTimes === null && serverWarnings.length > 0 && !verboseFiles.has(file),
  );
  if (hidden.length > 0)
    return `Info lines are missing: run etcd with --log-level=info, and do not filter logs. No election can be seen in ${formatList(hidden.map(({ file }) => file))}.`;
  const filtered = members.filter(lacksRaftLines).map(({ server }) => server[0]!.location.file);
  if (filtered.length === 0) return null;
  return `Raft's lines are missing: give all of etcd's output, and do not filter it. No election can be seen in ${formatList([...new Set(filtered)])}.`;
}
