/** States what the logs show about leaders, outages and restarts, and cites the lines. */

import { maxBy, uniq } from "es-toolkit";

import type {
  CitedLogLine,
  ExplainedDowntime,
  ExplainedOutage,
  Explanation,
  LeadershipPeriod,
} from "../format/explanation.ts";
import { formatCountWithNoun, formatDuration, formatList } from "../util/format.ts";
import {
  analyzeLogHistory,
  findLogEventAtOrAfter,
  formatLogTimeOfDay,
  sanitizeToSingleLine,
} from "./history/analysis.ts";
import type { LogAnalysis } from "./history/analysis.ts";
import type { HistoryEvent } from "./history/causal-order.ts";
import type { LogHistory } from "./history/history.ts";
import { isIntervalOngoing, sliceByTime } from "./history/intervals.ts";
import {
  findInvariantViolationsInLogs,
  serverLogInvariantDescriptions,
} from "./history/invariants.ts";
import type { TimeInterval } from "./history/intervals.ts";
import { listEventsLoggedBy } from "./history/observations.ts";
import type { LeaderOutage, LeaderTenure } from "./history/leadership.ts";
import type { MemberDowntime, ProcessExitKind } from "./history/lifecycle.ts";

/** Analyzes the parsed logs of a cluster. Every output of `quorate explain` shows the result. */
export function explainLogHistory(history: LogHistory): Explanation {
  const analysis = analyzeLogHistory(history);
  return {
    format: "quorate-explanation",
    version: 2,
    leader: explainLeader(analysis),
    members: history.members.map(({ name, id, version }) => ({ name, id, version })),
    leadershipPeriods: listLeadershipPeriods(analysis),
    outages: analysis.outages.flatMap((outage) => explainOutage(outage, analysis) ?? []),
    downtimes: analysis.downtimes.map((downtime) => explainDowntime(downtime, analysis)),
    violations: findInvariantViolationsInLogs(history).map(({ check, message, evidence }) => ({
      invariant: check,
      message: `${check} is violated: ${message}. ${serverLogInvariantDescriptions[check]}`,
      evidence: evidence.map((line) => ({
        ...line,
        message: replaceIdsWithNames(line.message, analysis),
      })),
    })),
    notes: listNotes(analysis),
  };
}

/** Returns the longest outage of the whole cluster, or undefined if there is none. */
export const findLongestOutage = ({ outages }: Explanation): ExplainedOutage | undefined =>
  maxBy(
    outages.filter(({ clusterWide }) => clusterWide),
    ({ minMs }) => minMs,
  );

const maxCitedLength = 300;

const replaceIdsWithNames = (text: string, { formatNames }: LogAnalysis): string =>
  text.replaceAll(/\b[0-9a-f]{8,16}\b/g, (id) => formatNames([id]));

function citeLine({ member, line }: HistoryEvent, analysis: LogAnalysis): CitedLogLine {
  // The text of a structured line lacks the fatal error, which is in a separate field.
  const text =
    line.source === "server" && line.event.kind === "panic" ? line.event.message : line.text;
  return {
    message: sanitizeToSingleLine(replaceIdsWithNames(text, analysis).slice(0, maxCitedLength)),
    member: member.name,
    ...line.location,
  };
}

function explainLeader(analysis: LogAnalysis): Explanation["leader"] {
  const { leader, tenures, formatNames } = analysis;
  if (leader.member === null) {
    const message =
      leader.state === "none"
        ? "There is no leader at the end of the logs."
        : "The logs do not show who leads at their end.";
    return { ...leader, message, evidence: [] };
  }
  const member = formatNames([leader.member]);
  const term = leader.term === null ? "" : ` (term ${leader.term})`;
  const message = `${member} is the leader at the end of the logs${term}.`;
  return { ...leader, member, message, evidence: [citeLine(tenures.at(-1)!.first, analysis)] };
}

/** Lists stable leaders and the outages between them. */
function listLeadershipPeriods(analysis: LogAnalysis): LeadershipPeriod[] {
  const { outages, tenures, formatNames } = analysis;
  const periods: LeadershipPeriod[] = [];
  const locate = (timeMs: number) => findLogEventAtOrAfter(analysis, timeMs).line.location;
  const addTenure = (tenure: LeaderTenure | null | undefined): void => {
    if (tenure == null) return;
    const leader = formatNames([tenure.leader]);
    periods.push({ leader, term: tenure.term, durationMs: null, ...locate(tenure.startMs) });
  };
  addTenure(outages[0] === undefined ? tenures[0] : outages[0].previous);
  for (const outage of outages) {
    const durationMs = outage.isClusterWide ? measureOutage(outage, analysis).durationMs : null;
    periods.push({ leader: null, term: null, durationMs, ...locate(outage.startMs) });
    addTenure(outage.next);
  }
  return periods;
}

type OutageLength = Pick<ExplainedOutage, "durationMs" | "minMs" | "maxMs" | "ongoing">;

function measureOutage(
  outage: LeaderOutage,
  { lastMs, electionMs, leader, leaderless }: LogAnalysis,
): OutageLength {
  const ongoing = isIntervalOngoing(outage);
  // If the outage is ongoing but the current leader is unknown, an election may be missing from the
  // logs. In that case, measure the outage only up to the last time that any member reports having
  // no leader.
  const provedMs =
    ongoing && leader.state === "unknown"
      ? leaderless.reduce((latest, { endMs }) => Math.max(latest, endMs), outage.startMs)
      : Infinity;
  const endMs = Math.max(outage.startMs, Math.min(outage.endMs, lastMs, provedMs));
  const minMs = Math.round(endMs - outage.startMs);
  const maxMs = Math.round(endMs - outage.earliestStartMs);
  return {
    durationMs: maxMs - minMs <= 2 * electionMs ? minMs : null,
    minMs,
    maxMs: ongoing || maxMs === Infinity ? null : maxMs,
    ongoing,
  };
}

/** The number of lines that an outage cites at each of its ends. */
const maxLinesPerOutageEnd = 4;

/** Returns null if no log shows that a member lacked a leader for the length of the outage. */
function explainOutage(outage: LeaderOutage, analysis: LogAnalysis): ExplainedOutage | null {
  const { startMs, endMs, previous, next, isClusterWide } = outage;
  const { electionEvents, formatNames } = analysis;
  const length = measureOutage(outage, analysis);
  const witnesses = outage.witnesses.filter((id) =>
    coversPeriod(id, { startMs, endMs: startMs + length.minMs }, analysis),
  );
  if (!isClusterWide && witnesses.length === 0) return null;
  const subject = isClusterWide
    ? "No stable leader"
    : `${formatNames(witnesses)} had no stable leader`;

  const events = sliceByTime(electionEvents, startMs, endMs);
  const campaigns = events.filter(({ kind }) => kind === "campaign" || kind === "preCampaign");
  const changes = events.filter(({ kind }) => ["deposed", "lostQuorum", "elected"].includes(kind));
  const lines = uniq([...campaigns.slice(0, 1), ...changes].map(({ event }) => event))
    .sort((a, b) => a.position - b.position)
    .filter((_, i, all) => i < maxLinesPerOutageEnd || i >= all.length - maxLinesPerOutageEnd);

  const sentences = [describeOutageLength(subject, startMs, length, analysis)];
  if (previous !== null) sentences.push(`${formatNames([previous.leader])} led before.`);
  if (next !== null) sentences.push(`${formatNames([next.leader])} led afterward.`);
  const began = findLogEventAtOrAfter(analysis, startMs);
  return {
    message: sentences.join(" "),
    evidence: (lines.length > 0 ? lines : [began]).map((event) => citeLine(event, analysis)),
    began: began.line.location,
    previousLeader: previous === null ? null : formatNames([previous.leader]),
    ...length,
    clusterWide: isClusterWide,
  };
}

/** A log covers a period if it misses at most this many election timeouts at either end. */
const coverageSlackTimeouts = 10;

function coversPeriod(member: string, period: TimeInterval, analysis: LogAnalysis): boolean {
  const events = listEventsLoggedBy(analysis, member);
  const slackMs = coverageSlackTimeouts * analysis.electionMs;
  return (
    events[0]!.timeMs <= period.startMs + slackMs && events.at(-1)!.timeMs >= period.endMs - slackMs
  );
}

/** Returns a sentence such as "No stable leader for 3.1 s (10:00:00 to 10:00:03)." */
function describeOutageLength(
  subject: string,
  startMs: number,
  { durationMs, minMs, maxMs }: OutageLength,
  analysis: LogAnalysis,
): string {
  const [from, to] = [startMs, startMs + minMs].map((timeMs) =>
    formatLogTimeOfDay(analysis, timeMs, startMs),
  );
  if (from === null) return `${subject} for an unknown time.`;
  if (durationMs === null && maxMs !== null)
    return `${subject} for between ${formatDuration(minMs)} and ${formatDuration(maxMs)} (until ${to}).`;
  const times = from === to ? `at ${from}` : `${from} to ${to}`;
  // A duration below the resolution of the timestamps was not measured.
  const resolutionMs = findLogEventAtOrAfter(analysis, startMs).line.timestamp!.resolutionMs;
  if (minMs < resolutionMs) return `${subject} ${times}.`;
  return `${subject} for ${maxMs === null ? "at least " : ""}${formatDuration(minMs)} (${times}).`;
}

const exitPhrases: Readonly<Record<ProcessExitKind, string>> = {
  stopped: "was stopped",
  crashed: "exited with a fatal error",
  rebooted: "went down with its host",
  removed: "was removed from the cluster",
  unlogged: "went down",
};

function explainDowntime(downtime: MemberDowntime, analysis: LogAnalysis): ExplainedDowntime {
  const { exit, startMs, earliestStartMs, endMs, exitLine, restartLine } = downtime;
  const member = analysis.formatNames([downtime.member]);
  const formatAt = (timeMs: number): string => {
    const time = formatLogTimeOfDay(analysis, timeMs);
    return time === null ? "" : ` at ${time}`;
  };
  const exitTime = earliestStartMs === startMs ? formatAt(startMs) : "";
  const restart = restartLine === null ? "" : ` and started again${formatAt(endMs)}`;
  return {
    message: `${member} ${exitPhrases[exit]}${exitTime}${restart}.`,
    evidence: [exitLine, restartLine]
      .filter((line) => line !== null)
      .map((event) => citeLine(event, analysis)),
    member,
    exit,
    ongoing: restartLine === null,
  };
}

/** Smaller clock offsets can be an effect of timestamps with a resolution of one second. */
const minNotedOffsetMs = 1000;

function listNotes({ history, order, formatNames }: LogAnalysis): string[] {
  const { absent, otherClusterMembers = [], sources } = history;
  const notes: string[] = [];
  if (absent.length > 0)
    notes.push(`No log was given for ${formatNames(absent.map(({ id }) => id))}.`);
  if (otherClusterMembers.length > 0)
    notes.push(
      `The logs of ${formatList(otherClusterMembers)} belong to another cluster and were ignored.`,
    );
  for (const { member, reference, offsetMs, skew } of order.clocks.offsets) {
    if (skew !== "detected" || offsetMs === null || Math.abs(offsetMs) < minNotedOffsetMs) continue;
    const offset = `${formatDuration(Math.abs(offsetMs))} ${offsetMs > 0 ? "behind" : "ahead of"}`;
    notes.push(
      `The clock of ${formatNames([member])} is about ${offset} that of ${formatNames([reference])}.`,
    );
  }
  for (const { file, warnings, unknown, unknownCount } of sources) {
    for (const warning of warnings) notes.push(`${file}: ${warning}.`);
    if (unknown[0] !== undefined)
      notes.push(
        `${file}: ${formatCountWithNoun(unknownCount, "Raft line")} in an unknown format, starting with line ${unknown[0].line}.`,
      );
  }
  return notes;
}
