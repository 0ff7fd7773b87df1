/**
 * Truncates logs to the kinds of excerpts that operators tend to share. `incident` may be less
 * certain about an excerpt, but must not report anything false.
 */

import { readHistoryFromFiles } from "#traces/logs/parse/read-logs.ts";
import type { LogFindings } from "#traces/logs/findings.ts";
import type { TransformedIncidentLogs } from "./collections.ts";
import {
  listMeasuredOutages,
  type WallClockInterval,
  type IncidentRecording,
  type IncidentGroundTruth,
} from "./recording.ts";
import { findFalseStatements, resolveMemberName } from "./score.ts";
import { joinIntoLog, splitIntoTimedLines, type TimedLine } from "./timed-lines.ts";
import { describeIncident } from "#checker/incident/render/findings.ts";

/**
 * Yields 8 excerpts that apply the same filter to every log, and 5 more excerpts for each member.
 * Yields nothing if the incident had no fault.
 */
export function* generateLogExcerpts({
  logs,
  truth,
}: IncidentRecording): Generator<TransformedIncidentLogs> {
  if (truth.faults.length === 0) return;
  const files = logs.map((log) => ({ name: log.name, lines: splitIntoTimedLines(log) }));
  const filter = (label: string, keep: (line: TimedLine, file: string) => boolean) => ({
    label,
    logs: files.map(({ name, lines }) =>
      joinIntoLog(
        name,
        lines.filter((line) => keep(line, name)),
      ),
    ),
  });
  const times = files
    .flatMap(({ lines }) => lines.map(({ timeMs }) => timeMs))
    .filter((timeMs) => timeMs >= truth.startMs)
    .sort((a, b) => a - b);
  const timeAt = (percent: number): number =>
    times[Math.floor((times.length * percent) / 100)] ?? truth.startMs;

  yield filter("without the bootstrap", ({ timeMs }) => timeMs >= truth.startMs - 1000);
  for (const percent of [25, 50, 75]) {
    yield filter(`from ${percent}%`, ({ timeMs }) => timeMs >= timeAt(percent));
    yield filter(`until ${percent}%`, ({ timeMs }) => timeMs <= timeAt(percent));
  }
  yield filter("grep", ({ text }) => /leader|elect|vote|term/i.test(text));
  for (const { name, lines } of files) {
    yield { label: `without ${name}`, logs: logs.filter((log) => log.name !== name) };
    yield { label: `only ${name}`, logs: [joinIntoLog(name, lines)] };
    yield { label: `tail of ${name}`, logs: [joinIntoLog(name, lines.slice(-30))] };
    // Simulate a log that was rotated during the incident, or copied earlier than the other logs.
    yield filter(`${name} from 50%`, ({ timeMs }, file) => file !== name || timeMs >= timeAt(50));
    yield filter(`${name} until 50%`, ({ timeMs }, file) => file !== name || timeMs <= timeAt(50));
  }
}

/**
 * Returns whether the reported leader, or the reported absence of a leader, is wrong at the time of
 * the last log line.
 */
function isFalseLeader(
  { end: { state }, leader }: LogFindings,
  lastMs: number,
  truth: IncidentGroundTruth,
) {
  if (state === "unknown" || lastMs < truth.startMs) return false;
  // Followers take up to three election timeouts to detect a failure.
  const slackMs = 3 * truth.schedule.electionMs;
  const isCurrent = ({ startMs, endMs }: WallClockInterval): boolean =>
    startMs - slackMs <= lastMs && lastMs <= endMs + slackMs;
  if (state === "none") return !listMeasuredOutages(truth).some(isCurrent);
  return !truth.service.some(
    (period) => isCurrent(period) && resolveMemberName(leader!, truth) === period.member,
  );
}

/**
 * Runs `incident` on an excerpt and returns a description of the first false statement, or null if
 * there is none. It is acceptable for `incident` to reject an excerpt.
 */
export async function findFalseAnswerToExcerpt(
  { logs }: TransformedIncidentLogs,
  truth: IncidentGroundTruth,
): Promise<string | null> {
  const read = await readHistoryFromFiles(logs);
  if (!read.ok) return null;
  const explanation = describeIncident(read.value).findings;
  // Without the leader's own lines, a leader that was deposed has indeed only fallen silent.
  const provable = explanation.outages.filter(({ cause }) => cause.kind !== "leaderSilent");
  const [statement] = findFalseStatements({ ...explanation, outages: provable }, truth);
  if (statement !== undefined) return statement;
  const { end, outages } = explanation;
  const lines = logs.flatMap(splitIntoTimedLines);
  const lastMs = lines.reduce((latest, { timeMs }) => Math.max(latest, timeMs), 0);
  if (isFalseLeader(explanation, lastMs, truth)) return end.message;
  const totalMs = listMeasuredOutages(truth).reduce(
    (sum, { startMs, endMs }) => sum + endMs - startMs,
    0,
  );
  const overstated = outages.find(
    ({ clusterWide, previousLeader, durationMs }) =>
      clusterWide &&
      previousLeader !== null &&
      durationMs > totalMs + 2 * truth.schedule.electionMs,
  );
  return overstated?.message ?? null;
}
