/** Cuts whole logs in the ways in which operators, terminals and pagers do. */

import type { RecordedLogFile } from "./recording.ts";
import { joinIntoLog, splitIntoTimedLines, type TimedLine } from "./timed-lines.ts";

export type CutKind =
  "members" | "beginning" | "end" | "middle" | "oneLog" | "filter" | "wrapped" | "pager" | "mixed";

export interface Cut {
  readonly kind: CutKind;
  readonly label: string;
  readonly logs: readonly RecordedLogFile[];
  /** The times of the first and the last line that remain, in milliseconds since the Unix epoch. */
  readonly firstMs: number;
  readonly lastMs: number;
}

const filters = [
  /leader|elect/i,
  /leader/,
  /elect/,
  /election/,
  /peer/,
  /became/,
  /term/,
  /vote/i,
  /raft/,
  /leader|elect|vote|term/i,
  /warn|error|fail| [WEC] \| /i,
];

/** Yields the cuts of one log per member. Those in time fall among the Raft lines after `startMs`. */
export function* generateCuts(logs: readonly RecordedLogFile[], startMs: number): Generator<Cut> {
  const files = logs.map((log) => ({ name: log.name, lines: splitIntoTimedLines(log) }));
  function cut(
    kind: CutKind,
    label: string,
    keep: (line: TimedLine, file: number, index: number) => boolean,
    rewrite = (text: string) => text,
  ): Cut {
    const kept = files
      .map(({ name, lines }, i) => ({ name, lines: lines.filter((line, j) => keep(line, i, j)) }))
      .filter(({ lines }) => lines.length > 0);
    const rewriteLine = ({ text }: TimedLine) => ({ text: rewrite(text) });
    return {
      kind,
      label,
      logs: kept.map(({ name, lines }) => joinIntoLog(name, lines.map(rewriteLine))),
      firstMs: Math.min(...kept.map(({ lines }) => lines[0]!.timeMs)),
      lastMs: Math.max(...kept.map(({ lines }) => lines.at(-1)!.timeMs)),
    };
  }
  const times = files
    .flatMap(({ lines }) => lines.filter(({ text }) => text.includes("term")))
    .map(({ timeMs }) => timeMs)
    .filter((timeMs) => timeMs >= startMs)
    .sort((a, b) => a - b);
  const timeAt = (percent: number) => times[Math.floor((times.length * percent) / 100)] ?? startMs;
  const keepAll = () => true;

  for (let subset = 1; subset < 2 ** files.length - 1; subset += 1) {
    const isKept = (_: unknown, file: number) => (subset & (1 << file)) !== 0;
    const names = files.filter(isKept).map(({ name }) => name);
    yield cut("members", `only ${names.join()}`, isKept);
  }
  for (const percent of [0, 25, 50, 75]) {
    yield cut("end", `from ${percent}%`, ({ timeMs }) => timeMs >= timeAt(percent));
    yield cut(
      "beginning",
      `until ${percent + 20}%`,
      ({ timeMs }) => timeMs <= timeAt(percent + 20),
    );
  }
  yield cut(
    "middle",
    "without 30% to 70%",
    ({ timeMs }) => timeMs < timeAt(30) || timeMs > timeAt(70),
  );
  for (const filter of filters)
    yield cut("filter", `grep ${filter.source}`, ({ text }) => filter.test(text));
  yield cut("filter", "grep -C2 leader", (_, file, i) =>
    files[file]!.lines.slice(Math.max(0, i - 2), i + 3).some(({ text }) => text.includes("leader")),
  );
  yield cut("end", "tail -20", (_, file, i) => i >= files[file]!.lines.length - 20);
  yield cut("beginning", "70% of each file", (_, file, i) => i < files[file]!.lines.length * 0.7);
  const isGrepped = ({ text }: TimedLine) => filters[0]!.test(text);
  const isLate = ({ timeMs }: TimedLine) => timeMs >= timeAt(50);
  yield cut("mixed", "grep from 50%", (line) => isGrepped(line) && isLate(line));
  for (const [own, { name }] of files.slice(0, 3).entries()) {
    yield cut("oneLog", `${name} from 50%`, (line, file) => file !== own || isLate(line));
    yield cut("oneLog", `${name} until 50%`, (line, file) => file !== own || !isLate(line));
    yield cut("mixed", `grep only ${name}`, (line, file) => file === own && isGrepped(line));
    yield cut("mixed", `only ${name} from 50%`, (line, file) => file === own && isLate(line));
  }
  for (const width of [80, 132, 190]) {
    const row = new RegExp(`.{${width}}(?=.)`, "g");
    yield cut("wrapped", `wrapped at ${width}`, keepAll, (text) => text.replaceAll(row, "$&\n"));
    yield cut("pager", `cut at ${width}`, keepAll, (text) =>
      text.length > width ? `${text.slice(0, width - 1)}>` : text,
    );
  }
  yield cut("pager", "cut -c-110", keepAll, (text) => text.slice(0, 110));
}
