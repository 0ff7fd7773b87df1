/** Tracks how the diagnosis changes while a log is still being written. */

import { analyzeLogHistory, sanitizeToSingleLine } from "../history/analysis.ts";
import type { LogHistory } from "../history/history.ts";
import { isIntervalOngoing } from "../history/intervals.ts";
import type { TimeInterval } from "../history/intervals.ts";
import { formatTimeOfDay } from "../history/timestamps.ts";
import { causeCategoriesByPriority, chooseSingularOrPlural } from "./cause.ts";
import { rankFindings } from "./ranking.ts";
import { describeLeaderStatus } from "./summary.ts";

/**
 * Returns a function that diagnoses the log so far. It returns a status line if the leader or the
 * detected faults have changed since the previous call, and null otherwise.
 */
export function createLiveDiagnosisTracker(): (history: LogHistory) => string | null {
  let previousKey = "";
  return (history) => {
    const analysis = analyzeLogHistory(history);
    const findings = rankFindings(analysis).filter(
      ({ severity, certainty, priority }) =>
        severity !== "routine" &&
        certainty !== "unknown" &&
        priority <= causeCategoriesByPriority.indexOf("network"),
    );
    const outage = analysis.outages.at(-1) ?? null;
    const isCurrent = (interval: TimeInterval): boolean =>
      interval.endMs >= analysis.lastMs - analysis.profile.reportDelayMs;
    const finding = findings.find(
      (candidate) => isCurrent(candidate) || candidate.outages.some(isCurrent),
    );
    const leaderless = analysis.leaderless.filter(isIntervalOngoing).map(({ member }) => member);
    const key = JSON.stringify([
      analysis.leader,
      leaderless,
      findings.length,
      findings.filter(isIntervalOngoing).map(({ kind, members }) => [kind, members]),
    ]);
    if (key === previousKey) return null;
    previousKey = key;
    const parts = [formatTimeOfDay(analysis.order.all.at(-1)?.line.timestamp ?? null)];
    if (analysis.leader.state !== "none" && leaderless.length > 0)
      parts.push(
        `${analysis.formatNames(leaderless)} ${chooseSingularOrPlural(leaderless, "has", "have")} no leader.`,
      );
    parts.push(
      describeLeaderStatus(
        outage !== null && isCurrent(outage) && !isIntervalOngoing(outage) ? outage : null,
        analysis,
      ),
    );
    if (finding !== undefined)
      parts.push(`${finding.certainty === "likely" ? "Likely: " : ""}${finding.describe()}`);
    return sanitizeToSingleLine(parts.join(" "));
  };
}
