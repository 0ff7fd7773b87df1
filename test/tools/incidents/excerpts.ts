/**
 * Truncates logs to the kinds of excerpts that operators tend to share. `incident` may be less
 * certain about an excerpt, but must not report anything false.
 */

import type { TransformedIncidentLogs } from "./collections.ts";
import type { IncidentRecording } from "./recording.ts";
import { joinIntoLog, splitIntoTimedLines, type TimedLine } from "./timed-lines.ts";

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
