/** Says what limits the analysis: how the logs are incomplete, and how to collect whole ones. */

import { formatList, formatCountWithNoun, formatDuration } from "#traces/util/format.ts";
import type { LogAnalysis } from "#checker/incident/diagnosis/analysis.ts";
import type { LeaderOutage } from "#checker/incident/diagnosis/leadership.ts";
import { type Shortfall, listMissingLogs } from "#checker/incident/diagnosis/partial-logs.ts";
import type { PartialLogs } from "#traces/logs/findings.ts";
import type { LineTopic } from "#traces/logs/history/missing-lines.ts";
import { formatLocalDate, formatTimeOfDay } from "#traces/logs/history/timestamps.ts";

export function describePartialLogs(shortfall: Shortfall, logs: LogAnalysis): PartialLogs {
  const [kind, message] = describeShortfall(shortfall, logs);
  return { kind, message, command: formatJournalCommand(logs) };
}

export const topicNames: Record<LineTopic, string> = {
  votes: "votes",
  tallies: "counts of votes",
  roles: 'lines such as "became follower"',
  higherTerms: "lines that say why a term changed",
};

function describeShortfall(own: Shortfall, logs: LogAnalysis): [PartialLogs["kind"], string] {
  const [filtered, missing] = ["These logs are filtered:", "Lines are missing: none shows"];
  switch (own.sign) {
    case "cutLines":
      return [
        "cutLines",
        `These logs are cut: the end of ${formatCountWithNoun(own.count, "line")} is missing.`,
      ];
    case "unreadLines":
      return ["cutLines", `${formatCountWithNoun(own.count, "Raft line")} could not be read.`];
    case "noServerLines":
      return ["filtered", `${filtered} they have a start of Raft, but not of its server.`];
    case "filter":
      return ["filtered", `${filtered} they have elections, but no ${topicNames[own.topic]}.`];
    case "termJump":
      return ["gap", `${missing} how ${logs.nameOf(own.member)} reached term ${own.term}.`];
    case "missingTerms":
      return ["gap", `${missing} the terms from ${own.from} to ${own.to}.`];
    case "unattributed":
      return [
        "gap",
        `These logs do not show which member wrote ${own.file}:${own.line}. Give one file per member.`,
      ];
    case "onlyLearners":
      return ["excerpt", "The running members may be learners, which never campaign."];
    case "beginsInElection":
      return ["excerpt", "These logs begin during an election."];
    case "noEarlierLeader":
      return ["excerpt", "These logs do not reach back to the last stable leader."];
    case "endedEarly":
      return ["excerpt", `These logs lack the later lines of ${logs.formatNames(own.members)}.`];
    case "beganLate":
      return ["excerpt", `These logs lack the earlier lines of ${logs.formatNames(own.members)}.`];
    case "absent":
      return ["excerpt", `These logs lack the lines of ${logs.formatNames(own.members)}.`];
  }
}

/** The cause of an outage may precede its first line by minutes. */
const marginMs = 600_000;

function formatJournalCommand({ order }: LogAnalysis): string {
  const timestamps = order.all.flatMap(({ line }) => line.timestamp ?? []);
  const command = "journalctl -u etcd --no-pager";
  const [first, last] = [timestamps[0], timestamps.at(-1)];
  // journalctl takes a time without a full date for one of today.
  if (first?.basis !== "instant" && first?.basis !== "local") return command;
  const [since, until] = [first.ms - marginMs, last!.ms + marginMs].map((ms) => {
    const time = { ...first, ms, utcOffsetMs: 0 };
    return `'${formatLocalDate(time)} ${formatTimeOfDay(time)!.slice(0, 5)}${first.basis === "instant" ? " UTC" : ""}'`;
  });
  return last!.basis === first.basis ? `${command} --since ${since} --until ${until}` : command;
}

/** Smaller clock offsets can be an effect of timestamps with a resolution of one second. */
const minNotedOffsetMs = 1000;

export function listNotes(outages: readonly LeaderOutage[], logs: LogAnalysis): string[] {
  const { history, order, nameOf, formatNames } = logs;
  const { otherClusterMembers = [], sources, unreadable = [], otherFiles = [] } = history;
  const notes: string[] = [];
  const missing = listMissingLogs(outages, logs);
  const verb = unreadable.length > 0 ? "read" : "given";
  if (missing.length > 0)
    notes.push(`No log was ${verb} for ${formatNames(missing.map(({ id }) => id))}.`);
  const restarted = logs.downtimes.filter(({ earliestStartMs }) => earliestStartMs === -Infinity);
  if (outages.length === 0 && restarted.length > 0)
    notes.push(
      `For the time before the restart of ${formatNames(restarted.map(({ member }) => member))}, see the journal, or "kubectl logs --previous".`,
    );
  if (otherClusterMembers.length > 0)
    notes.push(
      `The logs of ${formatList(otherClusterMembers)} belong to another cluster and were ignored.`,
    );
  for (const { member, reference, offsetMs, isSkewed } of order.clocks.offsets) {
    if (!isSkewed || offsetMs === null || Math.abs(offsetMs) < minNotedOffsetMs) continue;
    const offset = `${formatDuration(Math.abs(offsetMs))} ${offsetMs > 0 ? "behind" : "ahead of"}`;
    notes.push(`The clock of ${nameOf(member)} is about ${offset} that of ${nameOf(reference)}.`);
  }
  for (const { file, warnings, unknown, unknownCount } of sources) {
    for (const warning of warnings) notes.push(`${file}: ${warning}.`);
    if (unknown[0] !== undefined)
      notes.push(
        `${file}: ${formatCountWithNoun(unknownCount, "Raft line")} in an unknown format, starting with line ${unknown[0].line}.`,
      );
  }
  for (const { file, reason } of unreadable)
    if (!sources.some((source) => source.file === file))
      notes.push(`${file}: cannot be read (${reason}).`);
  if (otherFiles.length === 1) notes.push(`${otherFiles[0]} has no line of etcd.`);
  if (otherFiles.length > 1) notes.push(`${otherFiles.length} files have no line of etcd.`);
  return notes;
}
