/**
 * Finds the times in which the terms prove that nobody led. A term has one leader, so these two lines do:
 *
 *     m1.log   stepped down to follower since quorum is not active        in term 8
 *     m3.log   became leader at term 9
 */

import type { TransformedIncidentLogs } from "./collections.ts";
import type { RecordedLogFile, WallClockInterval } from "./recording.ts";
import { joinIntoLog, splitIntoTimedLines } from "./timed-lines.ts";

interface Vacancy extends WallClockInterval {
  /** The log of the leader that stepped down. */
  readonly file: string;
}

export function listVacancies(logs: readonly RecordedLogFile[]): Vacancy[] {
  const files = logs.map((log) => ({ file: log.name, lines: splitIntoTimedLines(log) }));
  const all = files.flatMap(({ lines }) => lines);

  return files.flatMap(({ file, lines }) =>
    lines.flatMap(({ text, timeMs }, i) => {
      if (!text.includes("since quorum is not active")) return [];
      const term = /became follower at term (\d+)/.exec(lines[i + 1]?.text ?? "")?.[1];
      const nextWin = new RegExp(`became leader at term ${Number(term) + 1}\\b`);
      const win = all.find((line) => nextWin.test(line.text));
      return win !== undefined && win.timeMs > timeMs
        ? { file, startMs: timeMs, endMs: win.timeMs }
        : [];
    }),
  );
}

/** Yields an excerpt for each vacancy, in which the followers' logs begin just before its end. */
export function* generateLateFollowerLogs(
  logs: readonly RecordedLogFile[],
): Generator<TransformedIncidentLogs> {
  for (const [i, { file, endMs }] of listVacancies(logs).entries()) {
    const cut = logs.map((log) => {
      const lines = splitIntoTimedLines(log);
      const isKept = ({ timeMs }: { timeMs: number }) => log.name === file || timeMs >= endMs - 500;
      return joinIntoLog(log.name, lines.filter(isKept));
    });
    yield { label: `late-followers.${i}`, logs: cut.filter(({ text }) => text !== "") };
  }
}
