/**
 * Grades what a report says besides its main answer. A reader acts on "cp1 lost contact with cp3 at 11:35:53"
 * or "The logs do not show…" as on the first line, so those are claims too.
 *
 * Each rule sets the words on the screen against the raw lines or the injected faults. None uses the
 * analysis under test.
 */

import { compact } from "es-toolkit";

import type { IncidentReport, Statement } from "#checker/analysis/incident/schema.ts";
import type { IncidentGroundTruth, IncidentRecording, RecordedLogFile } from "./recording.ts";
import type { ScheduledFault } from "./schedule.ts";
import { splitIntoTimedLines } from "./timed-lines.ts";

type Logs = readonly RecordedLogFile[];

/** @param given - The logs that the report is about, which may be an excerpt of the recording's. */
export function listFalseSideStatements(
  report: IncidentReport,
  { truth, logs }: IncidentRecording,
  given: Logs,
): string[] {
  const { circumstances, warnings, lastFacts, story, gaps, fixes, steps, remedies } = report;
  const isWhole = given === logs;
  const evidence = compact(report.outages.map((outage) => outage.evidence));
  const statements = [...evidence, ...circumstances, ...warnings, ...lastFacts, ...story].filter(
    (statement) =>
      misdatesLine(statement, given, readClockDifferences(report)) ||
      inventsExit(statement, truth) ||
      (isWhole && deniesEvidence(statement, report, logs)),
  );
  return [
    ...[...statements, ...(isWhole ? gaps : [])].map(({ text }) => text),
    ...fixes.filter((fix) => isBadAdvice(fix, steps, truth)),
    ...(remedies?.fix && isBadAdvice(remedies.fix, remedies.steps, truth) ? [remedies.fix] : []),
  ];
}

const timeOfDay = /\d\d:\d\d:\d\d/g;

/** Returns the differences between clocks that a report announces, in seconds, such as 3600 for "1 h ahead". */
function readClockDifferences({ warnings }: IncidentReport): number[] {
  const note = warnings.find(({ text }) => text.includes("time zones differ"))?.text ?? "";
  return [
    ...note.matchAll(/is about (?:(\d+) h )?(?:(\d+) min )?(?:(\d+) s )?(ahead|behind)/g),
  ].map(
    ([, hours = 0, minutes = 0, seconds = 0, direction]) =>
      (direction === "ahead" ? 1 : -1) * toSeconds(`${hours}:${minutes}:${seconds}`),
  );
}

const toSeconds = (time: string): number =>
  time.split(":").reduce((total, part) => 60 * total + Number(part), 0);

/**
 * Tests whether a statement that gives times cites a line from before the first, or after the last. The
 * line's time may be converted by one of the `differences` between clocks.
 */
function misdatesLine({ text, lines }: Statement, logs: Logs, differences: number[]): boolean {
  const times = text.match(timeOfDay)?.toSorted();
  if (times === undefined) return false;
  const isInRange = (time: string): boolean =>
    [0, ...differences]
      .map((seconds) => new Date(1000 * (toSeconds(time) - seconds)).toISOString().slice(11, 19))
      .some((converted) => times[0]! <= converted && converted <= times.at(-1)!);

  return lines.some(({ file, line }) => {
    const raw = logs.find(({ name }) => name === file)!.text.split("\n")[line - 1]!;
    return raw.match(timeOfDay)?.every((time) => !isInRange(time)) ?? false;
  });
}

const isStop = (fault: ScheduledFault): boolean =>
  ["stop", "rollingRestart", "removeMember"].includes(fault.kind) ||
  (fault.kind === "restart" && fault.signal === "SIGTERM");

/** Tests whether a member that no fault has stopped is said to have been stopped, or to have exited. */
function inventsExit({ text }: Statement, { aliases, faults }: IncidentGroundTruth): boolean {
  const offset = text.search(/ (?:was stopped|had exited)/);
  if (offset === -1) return false;
  return listNamedMembers(text.slice(0, offset), aliases).some(
    (name) => !faults.some(({ fault, members }) => isStop(fault) && members.includes(name)),
  );
}

export const listNamedMembers = (text: string, aliases: IncidentGroundTruth["aliases"]): string[] =>
  Object.keys(aliases).filter((name) =>
    [name, ...aliases[name]!].some((alias) => text.includes(alias)),
  );

const electionLine = /became (?:pre-candidate|candidate|leader)|(?:elected|changed|lost) leader/;

/** Tests whether the logs are said to be silent about the others, although one logged an election meanwhile. */
function deniesEvidence({ text }: Statement, report: IncidentReport, logs: Logs): boolean {
  if (!/do not show whether the other/.test(text)) return false;
  const { members, cause } = report.outages[report.explained!]!;
  const linesByFile = new Map(logs.map((log) => [log.name, splitIntoTimedLines(log)]));
  const timesMs = [cause, ...report.story]
    .flatMap(({ lines }) => lines)
    .map(({ file, line }) => linesByFile.get(file)![line - 1]!.timeMs);
  const [startMs, endMs] = [Math.min(...timesMs), Math.max(...timesMs)];

  return [...linesByFile]
    .filter(([file]) => !members.some((name) => file.includes(name)))
    .flatMap(([, lines]) => lines)
    .some((line) => line.timeMs > startMs && line.timeMs < endMs && electionLine.test(line.text));
}

function isBadAdvice(
  fix: string,
  steps: readonly string[],
  { schedule, faults }: IncidentGroundTruth,
): boolean {
  const hasSlowDisks = faults.some(({ fault }) => fault.kind === "slowDisks");
  if (fix.includes("wait for the disk")) return !hasSlowDisks;
  if (fix.includes("before you remove the leader"))
    return !faults.some(
      ({ fault, members, leaderBefore }) =>
        fault.kind === "removeMember" && members.some((name) => name === leaderBefore),
    );
  const safeWay = /one member at a time.* Before each restart, wait until every member is healthy/;
  if (!safeWay.test(steps.join(" "))) return true;
  if (/Enable PreVote|has --pre-vote too/.test(fix)) return schedule.preVote;
  // All members of a recording have the same timers.
  if (fix.includes("the same --heartbeat-interval")) return true;
  return fix.includes("default timers") && (hasSlowDisks || !schedule.preVote);
}
