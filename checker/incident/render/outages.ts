/**
 * Words one outage: who had no leader, when, and for how long. For example:
 *
 *     No stable leader for at least 2.0 s (10:41:08 to 10:41:10).
 *
 * A length never has more precision or certainty than the logs give it.
 */

import { compact } from "es-toolkit";

import {
  findLogEventAtOrAfter,
  formatLogTimeOfDay,
  type LogAnalysis,
} from "#checker/incident/diagnosis/analysis.ts";
import type { MemberDowntime } from "#checker/incident/diagnosis/lifecycle.ts";
import {
  isPlannedHandover,
  listObservers,
  type Outage,
} from "#checker/incident/diagnosis/outages.ts";
import type { LoggedOutage, OutageCause } from "#traces/logs/findings.ts";
import { isIntervalOngoing } from "#traces/logs/history/intervals.ts";
import { formatDuration } from "#traces/util/format.ts";
import { describeCause } from "./causes.ts";
import { citeLine } from "./quotes.ts";
import { describePhases } from "./story.ts";

/** @param exitsToQuote - The exits in its story that quote their fatal error. */
export function describeOutage(
  outage: Outage,
  exitsToQuote: readonly MemberDowntime[],
  logs: LogAnalysis,
): LoggedOutage {
  const { startMs, previous, next, isClusterWide, durationMs, maxDurationMs, ongoing } = outage;
  const cause = describeCause(outage, logs);
  const firstLine = findLogEventAtOrAfter(logs, startMs);
  const length = describeLength(outage, cause, firstLine.line.timestamp?.resolutionMs, logs);
  const subject = isClusterWide ? "No stable leader" : describeSubject(outage, logs);
  const duration = length === null ? "" : ` for ${length}`;

  const described: LoggedOutage = {
    message: `${subject}${duration}${formatPeriod(outage, logs)}.`,
    evidence: compact([firstLine, next?.first]).map((line) => citeLine(line, logs)),
    began: firstLine.line.location,
    time: formatLogTimeOfDay(logs, startMs),
    previousLeader: previous && logs.nameOf(previous.leader),
    nextLeader: next && logs.nameOf(next.leader),
    durationMs,
    maxDurationMs,
    ongoing,
    length,
    clusterWide: isClusterWide,
    cause,
    events: describePhases(outage.phases, exitsToQuote, logs),
  };
  return isPlannedHandover(outage, logs) ? { ...described, planned: true } : described;
}

/** Says who had no leader. With some logs missing, that is known only of the other members. */
export function describeSubject(outage: Outage, logs: LogAnalysis): string {
  if (outage.cause.sign === "stall" && outage.cause.hasKeptTerm) return "writes were held up";
  if (outage.isClusterWide) return "no stable leader";
  const observers = logs.formatNames(listObservers(outage, logs));
  const isDirectChange = outage.next !== null && outage.durationMs === 0;
  return `${observers} ${isDirectChange ? "saw the leader change" : "had no stable leader"}`;
}

/** Returns " (10:41:08 to 10:41:10)" or the like, or "" if the logs have no timestamps. */
function formatPeriod(outage: Outage, logs: LogAnalysis): string {
  const { startMs, durationMs } = outage;
  const from = formatLogTimeOfDay(logs, startMs);
  // Both times are read from the clock of the member that shows the start.
  const to = formatLogTimeOfDay(logs, startMs + durationMs, startMs);
  if (from === null) return "";
  if (hasUnknownStart(outage, logs)) return ` (until ${to})`;
  return from === to ? ` (at ${from})` : ` (${from} to ${to})`;
}

/** Tests whether the bounds on the length differ by more than the usual error of an election timeout. */
const hasUnknownStart = ({ durationMs, maxDurationMs }: Outage, logs: LogAnalysis): boolean =>
  maxDurationMs !== null && maxDurationMs - durationMs > logs.electionMs;

/**
 * Returns a length such as "13 s" or "at least 2.0 s", or null if the logs do not measure it.
 *
 * @param resolutionMs - That of the timestamps, or undefined if there are none.
 */
function describeLength(
  outage: Outage,
  cause: OutageCause,
  resolutionMs: number | undefined,
  logs: LogAnalysis,
): string | null {
  const { durationMs, maxDurationMs, isClusterWide } = outage;
  if (resolutionMs === undefined) return null;
  // A member that moves straight from one leader to the next does not show how long the change took.
  if (!isClusterWide && durationMs <= 0) return null;
  // If no member starts again, the logs end with the exits and not with the outage.
  if (cause.kind === "fatalError" && logs.downtimes.every(isIntervalOngoing)) return null;

  const format = (ms: number): string =>
    resolutionMs < 1000 ? formatDuration(ms) : formatDuration(ms).replace(".0", "");
  if (maxDurationMs === null)
    return durationMs < resolutionMs ? null : `at least ${format(durationMs)}`;
  if (hasUnknownStart(outage, logs))
    return `between ${format(durationMs)} and ${format(maxDurationMs)}`;
  if (durationMs < resolutionMs) return `less than ${format(resolutionMs)}`;
  return compact([qualifyLength(outage, cause), format(durationMs)]).join(" ");
}

/** Says how sure a length is if no line shows when the leader failed, and otherwise returns null. */
function qualifyLength(outage: Outage, { kind, clause }: OutageCause): "about" | "at least" | null {
  // An exit that only a peer's election timeout shows is dated by that timeout.
  const isExit = kind === "leaderDown" || kind === "quorumDown";
  if (isExit && outage.cause.lines.some(({ line }) => line.source === "raft")) return "about";
  // Without a sign of its start, the outage may have begun before any line shows it.
  if (clause === null) return "at least";
  // A follower campaigns after one to two election timeouts, of which the length includes one.
  if (kind === "leaderSilent") return "at least";
  // A leader steps down after one to two as well, and the length includes the mean.
  return kind === "leaderLostQuorum" ? "about" : null;
}
