/**
 * Converts the complete logs of a recorded incident (see recording.ts) into other forms in which
 * operators collect them, such as rotated or concatenated files.
 */

import type { RecordedLogFile, IncidentRecording } from "./recording.ts";
import { joinIntoLog, shiftLogClock, splitIntoTimedLines } from "./timed-lines.ts";

/** A transformed copy of an incident's logs, with a label that describes the transformation. */
export interface TransformedIncidentLogs {
  readonly label: string;
  readonly logs: readonly RecordedLogFile[];
}

/** Offsets that simulate minor clock skew, an unsynchronized clock and a wrong time zone. */
const clockOffsetsSeconds = [3, -3, 45, -45, 3600];

/**
 * The clock offset to add between consecutive members. The recorded members share one clock,
 * whereas the clocks of real hosts differ slightly even with NTP.
 */
const clockStepMs = 30;

/**
 * Yields one copy of the logs for each transformation: rotation, concatenation,
 * interleaving, conversion to journald's format, and several clock offsets.
 */
export function* generateRearrangedLogs({
  logs,
  truth,
}: IncidentRecording): Generator<TransformedIncidentLogs> {
  const files = logs.map((log) => ({
    host: log.name.replace(/\.log$/, ""),
    lines: splitIntoTimedLines(log),
  }));
  yield {
    label: "rotated",
    logs: files.flatMap(({ host, lines }) => {
      const split = Math.floor(lines.length * 0.7);
      return [
        joinIntoLog(`${host}.log`, lines.slice(split)),
        joinIntoLog(`${host}.log.1`, lines.slice(0, split)),
      ];
    }),
  };
  yield {
    label: "concatenated",
    logs: [{ name: "all.log", text: logs.map(({ text }) => text).join("") }],
  };
  const interleaved = files
    .flatMap(({ host, lines }) =>
      lines.map((line) => ({ ...line, text: `${host}  | ${line.text}` })),
    )
    .sort((a, b) => a.timeMs - b.timeMs);
  yield { label: "interleaved", logs: [joinIntoLog("compose.log", interleaved)] };
  yield {
    label: "journal",
    logs: files.map(({ host, lines }) =>
      joinIntoLog(
        `${host}.txt`,
        lines.map(({ text, timeMs }) => {
          const [, day, month, , time] = new Date(timeMs).toUTCString().split(" ");
          return { text: `${month} ${day} ${time} ${host} etcd: ${text}` };
        }),
      ),
    ),
  };
  for (const direction of [1, -1]) {
    yield {
      label: `clocks ${direction > 0 ? "ascending" : "descending"} in steps of ${clockStepMs} ms`,
      logs: logs.map((log, i) => shiftLogClock(log, direction * clockStepMs * i)),
    };
  }
  for (const [i, seconds] of clockOffsetsSeconds.entries()) {
    const shifted = logs[(truth.schedule.seed + i) % logs.length]!;
    yield {
      label: `clock of ${shifted.name} off by ${seconds} s`,
      logs: logs.map((log) => (log === shifted ? shiftLogClock(log, 1000 * seconds) : log)),
    };
  }
}
