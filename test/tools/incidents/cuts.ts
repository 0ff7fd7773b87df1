/** Cuts and packages whole logs in the ways in which operators, terminals and pagers do. */

import type { RecordedLogFile } from "./recording.ts";
import { joinIntoLog, splitIntoTimedLines, type TimedLine } from "./timed-lines.ts";

export type CutKind =
  | "members"
  | "beginning"
  | "end"
  | "middle"
  | "lostLines"
  | "oneLog"
  | "filter"
  | "wrapped"
  | "pager"
  | "mixed"
  | "level"
  | "joined"
  | "bundle"
  | "joinedCut";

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

const warningLevel = /"level":"(?:warn|error|fatal|panic)"| [WEC] \| | WARN: |^panic: /;

const levels = {
  "warnings and errors": (text: string) => warningLevel.test(text),
  errors: (text: string) => /"level":"(?:error|fatal|panic)"| [EC] \| |^panic: /.test(text),
  "no warnings": (text: string) => !warningLevel.test(text),
};

/** Joins the files into one, as `cat` does. */
const concatenate = (logs: readonly RecordedLogFile[]): RecordedLogFile[] => [
  { name: "etcd.log", text: logs.map(({ text }) => text).join("") },
];

/** The logs of a pod's other containers. Each has something that etcd could also write. */
const otherContainers = {
  setup: "copying files\n",
  "etcd-metrics": [
    '{"level":"info","ts":"2026-01-01T00:00:00.1Z","caller":"etcdmain/grpc_proxy.go:430","msg":"listening for gRPC proxy client requests"}',
    '{"level":"warn","ts":"2026-01-01T00:00:01.1Z","caller":"zapgrpc/zapgrpc.go:191","msg":"grpc: failed to connect"}',
    '{"level":"info","ts":"2026-01-01T00:00:02.1Z","caller":"osutil/interrupt_unix.go:64","msg":"received signal; shutting down"}',
  ].join("\n"),
  operator: [
    '{"level":"error","ts":"2026-01-01T00:00:03.1Z","caller":"controller/sync.go:7","msg":"no space left on device"}',
    ...[1, 2, 3].map((pod) => `pod ${pod} became ready`),
    "panic: runtime error: index out of range",
  ].join("\n"),
};

/** Arranges the logs as OpenShift's must-gather does. */
export const packIntoBundle = (logs: readonly RecordedLogFile[]): RecordedLogFile[] =>
  logs.flatMap(({ name, text }) =>
    Object.entries({ etcd: text, ...otherContainers }).map(([container, text]) => ({
      name: `pods/etcd-${name.replace(".log", "")}/${container}/${container}/logs/current.log`,
      text,
    })),
  );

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
  for (let lost = 0; lost < 7; lost += 1)
    yield cut("lostLines", `without lines 7n + ${lost}`, (_, _file, i) => i % 7 !== lost);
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

  const whole = cut("joined", "", keepAll);
  // Each log comes first once, and each follows both of its neighbors.
  for (const [i, { name }] of logs.entries()) {
    const order = [...logs.slice(i), ...logs.slice(0, i)];
    yield { ...whole, label: `cat from ${name}`, logs: concatenate(order) };
    if (i === 0) yield { ...whole, label: "cat in reverse", logs: concatenate(order.reverse()) };
  }
  const halves = [isLate, (line: TimedLine) => !isLate(line)].map((keep) =>
    cut("joined", "", keep),
  );
  const rotated = logs.flatMap(({ name }) =>
    halves.flatMap((half) => half.logs.filter((log) => log.name === name)),
  );
  yield { ...whole, label: "cat with rotations", logs: concatenate(rotated) };
  yield { ...whole, kind: "bundle", label: "bundle", logs: packIntoBundle(logs) };
  const others = cut("bundle", "bundle without the first pod", (_, file) => file > 0);
  yield { ...others, logs: packIntoBundle(others.logs) };
  const byLevel = Object.entries(levels).map(([label, keeps]) =>
    cut("level", label, ({ text }) => keeps(text)),
  );
  yield* byLevel;
  const tails = cut("end", "tail -20", (_, file, i) => i >= files[file]!.lines.length - 20);
  for (const part of [byLevel[0]!, halves[0]!, tails]) {
    const label = `cat of ${part.label || "the second halves"}`;
    yield { ...part, kind: "joinedCut", label, logs: concatenate(part.logs) };
  }
}
