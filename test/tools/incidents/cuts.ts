/**
 * Cuts whole logs at random, in the ways in which operators collect them: with `--tail`, `--since` or
 * `--previous`, after a rotation, or through grep. The cuts depend only on the recording.
 */

import { chunk } from "es-toolkit";

import type { TransformedIncidentLogs } from "./collections.ts";
import type { Recording } from "./corpus.ts";
import type { RecordedLogFile } from "./recording.ts";
import { createSeededRandom } from "./schedule.ts";
import { joinIntoLog, splitIntoTimedLines, type TimedLine } from "./timed-lines.ts";

interface Line extends TimedLine {
  /** The number of starts of the member before the one that led to this line. */
  readonly process: number;
}

interface File {
  readonly member: string;
  readonly name: string;
  readonly lines: readonly Line[];
}

type Selection = (lines: readonly Line[]) => readonly Line[];

/**
 * Yields one cut of each kind in each round, with a label such as "tail.0". Some also lack a member, or
 * have the prefixes of a journal or a container. More rounds do not change the earlier ones.
 */
export function* generateCutLogs(
  { name, logs }: Recording,
  rounds: number,
): Generator<TransformedIncidentLogs> {
  const whole = logs.map(readFile);
  const cutter = new Cutter(whole, name);

  for (let round = 0; round < rounds; round++) {
    for (const [kind, cut] of Object.entries(cutter.kinds)) {
      const missing = cutter.random() < 0.3 ? cutter.pick(whole).member : null;
      const format = cutter.pick([formatPlain, formatPlain, formatJournal, formatContainer]);
      const files = cut(round).filter((file) => file.lines.length > 0 && file.member !== missing);
      if (files.length === 0) continue;
      yield { label: `${kind}.${round}`, logs: files.map((file) => writeFile(file, format)) };
    }
  }
}

const grepPatterns = [/became/, /leader|elect/i, /became|vote/i, /term/];

class Cutter {
  readonly random: () => number;
  readonly #whole: readonly File[];
  readonly #timesMs: readonly number[];

  /** Each gets the number of the round, with which it goes through its usual arguments. */
  readonly kinds: Readonly<Record<string, (round: number) => File[]>> = {
    tail: (round) => select(this.#whole, last(cycle([20, 50, 100, 200], round))),
    "since-until": () => select(this.#whole, between(this.#drawTime(), this.#drawTimeOr(Infinity))),
    "own-times": () =>
      select(this.#whole, (lines) =>
        between(this.#drawTimeOr(0), this.#drawTimeOr(Infinity))(lines),
      ),
    current: () => select(this.#until(this.#drawTime()), ofEarlierProcess(0)),
    previous: () => splitOffPrevious(this.#until(this.#drawTime())),
    "previous-only": () =>
      select(this.#whole, (lines) =>
        ofEarlierProcess(this.pick([0, Math.min(1, lines.at(-1)!.process)]))(lines),
      ),
    "previous-tail": (round) =>
      select(splitOffPrevious(this.#whole), last(cycle([10, 20, 50, 100], round))),
    rotated: () => rotate(this.#whole, this.pick([30, 70, 150]), this.pick([2, 4, 12])),
    "grep-raft": () => this.#grep(/raft/),
    "grep-word": (round) => this.#grep(cycle(grepPatterns, round)),
    overlap: () => this.#overlap(this.pick(this.#timesMs)),
  };

  constructor(whole: readonly File[], seed: string) {
    let hash = 0;
    for (const byte of Buffer.from(seed)) hash = (Math.imul(hash, 31) + byte) | 0;
    this.random = createSeededRandom(hash);
    this.#whole = whole;
    this.#timesMs = whole.flatMap(({ lines }) => lines.map(({ timeMs }) => timeMs));
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.random() * items.length)]!;
  }

  #drawTime(): number {
    const firstMs = Math.min(...this.#timesMs);
    return firstMs + this.random() * (Math.max(...this.#timesMs) - firstMs);
  }

  #drawTimeOr(otherMs: number): number {
    return this.pick([otherMs, this.#drawTime()]);
  }

  #until(endMs: number): File[] {
    return select(this.#whole, between(0, endMs));
  }

  #grep(pattern: RegExp): File[] {
    const found = select(this.#whole, (lines) => lines.filter(({ text }) => pattern.test(text)));
    return select(found, last(this.pick([Infinity, 50])));
  }

  /** Gives each member two files, which share up to 1.5 s. */
  #overlap(timeMs: number): File[] {
    const later = select(this.#whole, between(timeMs, Infinity));
    return [...this.#until(timeMs + 1500 * this.random()), ...rename(later, "-later.log")];
  }
}

const cycle = <Item>(items: readonly Item[], round: number): Item => items[round % items.length]!;

const select = (files: readonly File[], selection: Selection): File[] =>
  files.map((file) => ({ ...file, lines: selection(file.lines) }));

const rename = (files: readonly File[], suffix: string): File[] =>
  files.map((file) => ({ ...file, name: file.member + suffix }));

function last(count: number): Selection {
  return (lines) => lines.slice(-count);
}

/** The two times may come in either order. */
function between(...endsMs: [number, number]): Selection {
  const [startMs, endMs] = [Math.min(...endsMs), Math.max(...endsMs)];
  return (lines) => lines.filter(({ timeMs }) => startMs <= timeMs && timeMs <= endMs);
}

/** Selects the lines of the last process with 0, and those of the one before it with 1. */
function ofEarlierProcess(distance: number): Selection {
  return (lines) => lines.filter(({ process }) => process === lines.at(-1)!.process - distance);
}

/** Returns what `kubectl logs` prints, without and with `--previous`. */
const splitOffPrevious = (files: readonly File[]): File[] => [
  ...select(files, ofEarlierProcess(0)),
  ...rename(select(files, ofEarlierProcess(1)), "-previous.log"),
];

const rotate = (files: readonly File[], linesPerFile: number, keptFiles: number): File[] =>
  files.flatMap(({ member, name, lines }) =>
    chunk(lines, linesPerFile)
      .reverse()
      .slice(0, keptFiles)
      .map((part, age) => ({ member, name: age === 0 ? name : `${name}.${age}`, lines: part })),
  );

const startLine = /"msg":"Running: "|etcdmain: etcd Version/;
const preambleLine = /eprecated|embed\/config.go|etcdmain\/config.go|Running http and grpc|WARNING/;

function readFile(log: RecordedLogFile): File {
  const timed = splitIntoTimedLines(log);
  const starts = timed.flatMap(({ text }, i) => {
    if (!startLine.test(text)) return [];
    return timed.slice(0, i).findLastIndex((line) => !preambleLine.test(line.text)) + 1;
  });
  const lines = timed.map((line, i) => ({
    ...line,
    process: starts.slice(1).filter((start) => start <= i).length,
  }));
  return { member: log.name.replace(/\.log$/, ""), name: log.name, lines };
}

type LineFormat = (line: Line, member: string) => string;

const writeFile = ({ member, name, lines }: File, format: LineFormat): RecordedLogFile =>
  joinIntoLog(
    name,
    lines.map((line) => ({ text: format(line, member) })),
  );

const formatPlain: LineFormat = ({ text }) => text;

/** Each process gets its own ID. The names of the members end with a digit. */
const formatJournal: LineFormat = ({ text, timeMs, process }, member) => {
  const [, day, month, , time] = new Date(timeMs).toUTCString().split(" ");
  const pid = 900 + 37 * process + Number(member.at(-1));
  return `${month} ${day} ${time} host-${member} etcd[${pid}]: ${text}`;
};

const formatContainer: LineFormat = ({ text, timeMs }) =>
  `${new Date(timeMs).toISOString().slice(0, -1)}000000Z stderr F ${text}`;
