/**
 * Says what limits the analysis. A *shortfall* can change the answer, and so stands below the headline:
 *
 *     These logs are filtered: they have elections, but no votes. For whole logs, run this on …
 *
 * A *note* is a lesser limit, such as a missing log or a clock that is off, and stands at the end.
 */

import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import type { LeaderOutage } from "#checker/incident/diagnosis/leadership.ts";
import { listMissingLogs, type Shortfall } from "#checker/incident/diagnosis/partial-logs.ts";
import type { PartialLogs } from "#traces/logs/findings.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import type { LineTopic } from "#traces/logs/history/missing-lines.ts";
import { formatLocalDate, formatTimeOfDay } from "#traces/logs/history/timestamps.ts";
import { formatCountWithNoun, formatDuration, formatList } from "#traces/util/format.ts";

export function describePartialLogs(shortfall: Shortfall, logs: LogAnalysis): PartialLogs {
  return {
    kind: shortfallKinds[shortfall.sign],
    message: describeShortfall(shortfall, logs),
    command: formatJournalCommand(logs),
  };
}

const shortfallKinds: Record<Shortfall["sign"], PartialLogs["kind"]> = {
  cutLines: "cutLines",
  unreadLines: "cutLines",
  noServerLines: "filtered",
  filter: "filtered",
  termJump: "gap",
  missingTerms: "gap",
  unattributed: "gap",
  onlyLearners: "excerpt",
  beginsInElection: "excerpt",
  noEarlierLeader: "excerpt",
  endedEarly: "excerpt",
  beganLate: "excerpt",
  absent: "excerpt",
};

export const topicNames: Record<LineTopic, string> = {
  votes: "votes",
  tallies: "counts of votes",
  roles: 'lines such as "became follower"',
  higherTerms: "lines that say why a term changed",
};

function describeShortfall(shortfall: Shortfall, logs: LogAnalysis): string {
  switch (shortfall.sign) {
    case "cutLines":
      return `These logs are cut: the end of ${formatCountWithNoun(shortfall.count, "line")} is missing.`;
    case "unreadLines":
      return `${formatCountWithNoun(shortfall.count, "Raft line")} could not be read.`;
    case "noServerLines":
      return "These logs are filtered: they have a start of Raft, but not of its server.";
    case "filter":
      return `These logs are filtered: they have elections, but no ${topicNames[shortfall.topic]}.`;
    case "termJump":
      return `Lines are missing: none shows how ${logs.nameOf(shortfall.member)} reached term ${shortfall.term}.`;
    case "missingTerms":
      return `Lines are missing: none shows the terms from ${shortfall.from} to ${shortfall.to}.`;
    case "unattributed":
      return `These logs do not show which member wrote ${shortfall.file}:${shortfall.line}. Give one file per member.`;
    case "onlyLearners":
      return "The running members may be learners, which never campaign.";
    case "beginsInElection":
      return "These logs begin during an election.";
    case "noEarlierLeader":
      return "These logs do not reach back to the last stable leader.";
    case "endedEarly":
      return `These logs lack the later lines of ${logs.formatNames(shortfall.members)}.`;
    case "beganLate":
      return `These logs lack the earlier lines of ${logs.formatNames(shortfall.members)}.`;
    case "absent":
      return `These logs lack the lines of ${logs.formatNames(shortfall.members)}.`;
  }
}

/** The cause of an outage may precede its first line by minutes. */
const marginMs = 600_000;

/** Returns the command that collects a member's whole log, limited to the time of these logs if that is known. */
function formatJournalCommand({ order }: LogAnalysis): string {
  const command = "journalctl -u etcd --no-pager";
  const timestamps = order.all.flatMap(({ line }) => line.timestamp ?? []);
  const [first, last] = [timestamps[0], timestamps.at(-1)];
  // journalctl takes a time without a full date for one of today.
  const hasFullDate = first?.basis === "instant" || first?.basis === "local";
  if (!hasFullDate || last?.basis !== first.basis) return command;

  const zone = first.basis === "instant" ? " UTC" : "";
  const formatMinute = (ms: number): string => {
    const time = { ...first, ms, utcOffsetMs: 0 };
    return `'${formatLocalDate(time)} ${formatTimeOfDay(time)!.slice(0, "HH:MM".length)}${zone}'`;
  };
  return `${command} --since ${formatMinute(first.ms - marginMs)} --until ${formatMinute(last.ms + marginMs)}`;
}

/** Lists the notes, beginning with those that are most likely to have changed the answer. */
export function listNotes(outages: readonly LeaderOutage[], logs: LogAnalysis): string[] {
  return [...noteMissingLogs(outages, logs), ...noteClockOffsets(logs), ...noteFiles(logs.history)];
}

function noteMissingLogs(outages: readonly LeaderOutage[], logs: LogAnalysis): string[] {
  const { otherClusterMembers = [], unreadable = [] } = logs.history;
  const notes: string[] = [];

  const missing = listMissingLogs(outages, logs).map(({ id }) => id);
  // A file that could not be read may be the missing log.
  const verb = unreadable.length > 0 ? "read" : "given";
  if (missing.length > 0) notes.push(`No log was ${verb} for ${logs.formatNames(missing)}.`);

  // If a log begins with a restart and shows no outage, the outage may be in the log before it.
  const restarted = logs.downtimes
    .filter(({ earliestStartMs }) => earliestStartMs === -Infinity)
    .map(({ member }) => member);
  if (outages.length === 0 && restarted.length > 0)
    notes.push(
      `For the time before the restart of ${logs.formatNames(restarted)}, see the journal, or "kubectl logs --previous".`,
    );

  if (otherClusterMembers.length > 0)
    notes.push(
      `The logs of ${formatList(otherClusterMembers)} belong to another cluster and were ignored.`,
    );
  return notes;
}

/** Smaller clock offsets can be an effect of timestamps with a resolution of one second. */
const minNotedOffsetMs = 1000;

function noteClockOffsets({ order, nameOf }: LogAnalysis): string[] {
  return order.clocks.offsets.flatMap(({ member, reference, offsetMs, isSkewed }) => {
    if (!isSkewed || offsetMs === null || Math.abs(offsetMs) < minNotedOffsetMs) return [];
    const offset = `${formatDuration(Math.abs(offsetMs))} ${offsetMs > 0 ? "behind" : "ahead of"}`;
    return `The clock of ${nameOf(member)} is about ${offset} that of ${nameOf(reference)}.`;
  });
}

/** Names the files that were read only in part, or not at all. */
function noteFiles({ sources, unreadable = [], otherFiles = [] }: LogHistory): string[] {
  const notes: string[] = [];
  for (const { file, warnings, unknown, unknownCount } of sources) {
    for (const warning of warnings) notes.push(`${file}: ${warning}.`);
    if (unknown[0] !== undefined)
      notes.push(
        `${file}: ${formatCountWithNoun(unknownCount, "Raft line")} in an unknown format, starting with line ${unknown[0].line}.`,
      );
  }
  for (const { file, reason } of unreadable) {
    const isPartlyRead = sources.some((source) => source.file === file);
    if (!isPartlyRead) notes.push(`${file}: cannot be read (${reason}).`);
  }
  if (otherFiles.length === 1) notes.push(`${otherFiles[0]} has no line of etcd.`);
  if (otherFiles.length > 1) notes.push(`${otherFiles.length} files have no line of etcd.`);
  return notes;
}
