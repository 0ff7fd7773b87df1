/** Says how the logs are visibly incomplete, and how to collect whole ones. */

import { difference, sumBy } from "es-toolkit";

import type { LoggedOutage, PartialLogs } from "#traces/logs/findings.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import { findTermJumps, readOwnTerm, type LineTopic } from "#traces/logs/history/missing-lines.ts";
import { formatLocalDate, formatTimeOfDay } from "#traces/logs/history/timestamps.ts";
import type { LogAnalysis } from "./analysis.ts";
import { listWatchers } from "./leadership.ts";
import { listMembers } from "./lifecycle.ts";
import { firstLeaderTerm } from "#traces/logs/history/lineages.ts";

const examples: Record<LineTopic, string> = {
  votes: "votes",
  tallies: "counts of votes",
  roles: 'lines such as "became follower"',
  higherTerms: "lines that say why a term changed",
};

type Shortfall = Omit<PartialLogs, "command">;

function findCutLines({ history }: LogAnalysis, hasOutage: boolean): Shortfall | null {
  const cutLines = sumBy(history.sources, (source) => source.cutLines);
  const unknownLines = sumBy(history.sources, (source) => source.unknownCount);
  // A copy of a running server's log may end within a line. That matters only to an all-clear.
  if (cutLines > (hasOutage ? history.sources.length : 0))
    return {
      kind: "cutLines",
      message: `These logs are cut: the end of ${formatCountWithNoun(cutLines, "line")} is missing.`,
    };
  // An unreadable line between others may be a step of the outage, so its state is not known.
  const isWithin = history.sources.some(({ unknown, lines }) =>
    unknown.some(({ line }) => 1 < line && line < lines),
  );
  if (unknownLines === 0 || (hasOutage && !isWithin)) return null;
  return {
    kind: "cutLines",
    message: `${formatCountWithNoun(unknownLines, "Raft line")} could not be read.`,
  };
}

function findFilter({ coverage, history }: LogAnalysis): Shortfall | null {
  const topic = (["votes", "roles", "tallies", "higherTerms"] as const).find((any) =>
    coverage.filteredTopics.includes(any),
  );
  if (topic === undefined) {
    // A program that embeds only the Raft library has no lines of a server at all.
    const isServer = history.members.some(({ server }) => server.length > 0);
    if (!isServer || !coverage.lacksServerLines) return null;
    return {
      kind: "filtered",
      message: "These logs are filtered: they have a start of Raft, but not of its server.",
    };
  }
  return {
    kind: "filtered",
    message: `These logs are filtered: they have elections, but no ${examples[topic]}.`,
  };
}

function findGap({ history, order, nameOf }: LogAnalysis, hasOutage: boolean): Shortfall | null {
  for (const member of history.members) {
    const [jump] = findTermJumps(member);
    if (jump !== undefined)
      return {
        kind: "gap",
        message: `Lines are missing: none shows how ${nameOf(member.id)} reached term ${readOwnTerm(jump.parsed)}.`,
      };
  }
  if (history.unattributed !== undefined) {
    const { file, line } = history.unattributed;
    const message = `These logs do not show which member wrote ${file}:${line}. Give one file per member.`;
    return { kind: "gap", message };
  }
  if (hasOutage) return null;
  // Each log may be free of gaps, and yet cover another time than the others.
  let latest: number | undefined;
  for (const { line } of order.all) {
    const term = line.source === "raft" && readOwnTerm(line.parsed);
    if (!term) continue;
    const isReported = line.parsed.kind === "becameFollower";
    if (latest !== undefined && term > latest + 1 && !isReported)
      return {
        kind: "gap",
        message: `Lines are missing: none shows the terms from ${latest} to ${term}.`,
      };
    latest = Math.max(latest ?? term, term);
  }
  return null;
}

/** Tests whether a running member of an established cluster has no leader when its log begins. */
function beginsInElection({ outages, leaderless, history }: LogAnalysis): boolean {
  if (history.members.length + history.absent.length < 2) return false;
  if (outages[0]?.previous === null)
    return !outages[0].isBootstrap && leaderless[0]?.isStart === false;
  return history.members.every(
    ({ raft: [first], processes }) =>
      first?.parsed.kind === "electedLeader" &&
      first.parsed.fields.term > firstLeaderTerm &&
      !processes[first.process]!.begins,
  );
}

/** Finds the missing log or time that could have shown an outage's cause. */
function findMissingPart(logs: LogAnalysis, outage: LoggedOutage | undefined): Shortfall | null {
  const { history, coverage, formatNames } = logs;
  if (coverage.endedEarly.length > 0)
    return {
      kind: "excerpt",
      message: `These logs lack the later lines of ${formatNames(coverage.endedEarly)}.`,
    };
  const running = difference([...logs.summaries.keys()], listMembers(logs.downtimes, Infinity));
  const watchers = listWatchers(logs.tenures.at(-1), logs);
  if (!outage && running.length > 0 && !running.some((id) => watchers.includes(id)))
    return {
      kind: "excerpt",
      message: "The running members may be learners, which never campaign.",
    };
  if (outage === undefined)
    return beginsInElection(logs)
      ? { kind: "excerpt", message: "These logs begin during an election." }
      : null;
  if (outage.cause.kind !== "unknown") return null;
  if (outage.previousLeader === null)
    return { kind: "excerpt", message: "These logs do not reach back to the last stable leader." };
  const absent = history.absent.map(({ id }) => id);
  if (absent.length > 0)
    return { kind: "excerpt", message: `These logs lack the lines of ${formatNames(absent)}.` };
  const late = [...logs.summaries.keys()].filter(
    (id) => !coverage.spans(id, { startMs: 0, endMs: 0 }),
  );
  return late.length === 0
    ? null
    : { kind: "excerpt", message: `These logs lack the earlier lines of ${formatNames(late)}.` };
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

/** @param outage - The outage that the report is about, if there is one. */
export function describePartialLogs(
  logs: LogAnalysis,
  outage: LoggedOutage | undefined,
): PartialLogs | undefined {
  const hasOutage = outage !== undefined;
  const shortfall =
    findCutLines(logs, hasOutage) ??
    findFilter(logs) ??
    findGap(logs, hasOutage) ??
    findMissingPart(logs, outage);
  return shortfall === null ? undefined : { ...shortfall, command: formatJournalCommand(logs) };
}
