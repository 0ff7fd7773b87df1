/**
 * Parses one log file. Each line is classified as a Raft library line, a server line, an
 * unrecognized Raft line or noise.
 */

import { maxBy, partition } from "es-toolkit";

import { formatCountWithNoun } from "../../util/format.ts";
import { loggingMemberIdOf } from "../../format/raft-lines.ts";
import { parseLocalMemberId } from "./server-lines.ts";
import type { SourceLocation, UnparsedLine } from "../history/history.ts";
import type { LogRecord, ParsedLogFile } from "./record.ts";
import type { LineSink } from "./lines.ts";
import { extractLogMessages, isRecognizedLogMessage } from "./extract-message.ts";
import type { ExtractedLogMessage } from "./extract-message.ts";
import { inferMemberNameFromPath, parseLogLineMetadata } from "./origin.ts";
import { ServerWarningCounter } from "./server-warnings.ts";

/** The number of log records that may still be stored. All files share one budget. */
export interface LogRecordBudget {
  remaining: number;
  /**
   * The files that use the budget. When the budget is exhausted, the oldest records of the largest
   * file are evicted.
   */
  readonly files: ParserState[];
}

/** The maximum number of unrecognized Raft lines that a file's report quotes. */
const maxUnknownExamples = 20;

/** The parser's state for one file. */
interface ParserState {
  readonly file: string;
  readonly records: LogRecord[];
  readonly unknown: UnparsedLine[];
  readonly serverWarnings: ServerWarningCounter;
  readonly count: Record<"lines" | "raft" | "server" | "noise" | "unknown" | "dropped", number>;
  /** The member named by the latest section heading (such as `==> etcd-1.log <==`), or null. */
  heading: string | null;
  isEtcdLog: boolean;
}

export interface LogFileParser extends LineSink {
  /** Returns the records and the report. Call it after `end`. */
  readonly getResult: () => ParsedLogFile;
}

/** Creates a parser for one file. The records that it stores count against `budget`. */
export function createLogFileParser(file: string, budget: LogRecordBudget): LogFileParser {
  let decodingWarnings: readonly string[] = [];
  const state: ParserState = {
    file,
    records: [],
    unknown: [],
    serverWarnings: new ServerWarningCounter(),
    heading: null,
    isEtcdLog: false,
    count: { lines: 0, raft: 0, server: 0, noise: 0, unknown: 0, dropped: 0 },
  };
  budget.files.push(state);
  const sampler = createSampler((record) => {
    if (budget.remaining === 0)
      dropOldestRecords(
        maxBy(budget.files, ({ records }) => records.length)!,
        budget,
      );
    if (budget.remaining === 0) {
      state.count.dropped += 1;
      return;
    }

    budget.remaining -= 1;
    state.records.push(record);
  });
  return {
    writeLine: (line, number) => {
      state.count.lines = number;
      processLine(state, sampler, line, { file, line: number });
    },
    end: (warnings) => {
      sampler.end();
      decodingWarnings = warnings;
    },
    getResult: () => {
      const { count, records, unknown, isEtcdLog } = state;
      const { lines, raft, server, noise, unknown: unknownCount } = count;
      const warnings = [...decodingWarnings];
      const dropped = count.dropped + state.serverWarnings.dropped;
      if (dropped > 0)
        warnings.push(
          `dropped ${formatCountWithNoun(dropped, "older line")} to stay within the memory limit; pass a shorter section of the log`,
        );
      const serverWarnings = [...state.serverWarnings.entries.values()];
      const counts = { lines, raft, server, noise, unknownCount };
      return { records, report: { file, ...counts, unknown, warnings, serverWarnings }, isEtcdLog };
    },
  };
}

/** Events that are logged only at startup, and are therefore kept when old records are dropped. */
const persistentEventKinds: ReadonlySet<string> = new Set([
  "version",
  "name",
  "setting",
  "memberMap",
]);
const maxPersistentRecords = 1000;

/**
 * Drops the older half of a file's records, except for persistent events, to bound memory use.
 */
function dropOldestRecords({ records, count }: ParserState, budget: LogRecordBudget): void {
  const oldest = records.splice(0, Math.ceil(records.length / 2));
  const kept = oldest
    .filter(({ event }) => event !== null && persistentEventKinds.has(event.kind))
    .slice(0, maxPersistentRecords);
  // Clear the startup stage, so that the retained lines are not mistaken for a recent restart.
  records.unshift(...kept.map((record) => ({ ...record, stage: null })));
  budget.remaining += oldest.length - kept.length;
  count.dropped += oldest.length - kept.length;
}

function processLine(
  state: ParserState,
  sampler: Sampler,
  text: string,
  location: SourceLocation,
): void {
  const [warnings, messages] = partition(extractLogMessages(text), (found) => "warning" in found);
  for (const { warning, wrappers } of warnings) {
    const { name, timestamp } = parseLogLineMetadata(wrappers);
    const origin = name ?? state.heading ?? inferMemberNameFromPath(state.file);
    const isAboutPeer = messages.some((message) => samplingKeyOf(message) !== null);
    state.serverWarnings.add({ ...warning!, location, timestamp, origin, isAboutPeer });
  }
  const { count, unknown } = state;
  state.isEtcdLog ||= messages.some(isEtcdMessage);
  if (messages.length === 0) processIrrelevantLine(state, text);
  for (const message of messages) {
    if (isRecognizedLogMessage(message)) {
      const isFromLibrary = message.parsed !== null;
      count[isFromLibrary ? "raft" : "server"] += 1;
      sampler.add(message, () => createRecords(message, location, state.heading));
      continue;
    }
    count.unknown += 1;
    const why = "unrecognized Raft log line";
    if (unknown.length < maxUnknownExamples)
      unknown.push({ ...location, text: message.text.slice(0, 200), message: why });
  }
}

/** The events that the lines of other programs and of the journal can also produce. */
const genericEventKinds: ReadonlySet<string> = new Set([
  "memberMap",
  "stopping",
  "rebooted",
  "exitReport",
  "panic",
]);

/** Tests whether a message can only come from etcd. */
const isEtcdMessage = ({ parsed, events }: ExtractedLogMessage): boolean =>
  parsed !== null || events.some(({ kind }) => !genericEventKinds.has(kind));

function processIrrelevantLine(state: ParserState, text: string): void {
  state.count.noise += 1;
  if (text.length > maxIrrelevantLineLength) return;
  state.heading = parseHeading(text) ?? state.heading;
}

const maxIrrelevantLineLength = 4000;

/**
 * Parses a section heading, such as those that `tail` prints between files. Returns the member that
 * it names, or null.
 */
function parseHeading(text: string): string | null {
  const title = headingPatterns
    .map((pattern) => pattern.exec(text)?.[1])
    .find((name) => name !== undefined);
  return title === undefined ? null : inferMemberNameFromPath(title);
}

const headingPatterns: readonly RegExp[] = [
  /^==> (.{1,200}) <==$/,
  /^(?:\/\/|#+|=+|-{2,}) ?([\w.:/-]{2,100})[ =:-]*$/,
  /^([\w./-]+\.(?:log|txt|journal)):?$/,
];

/**
 * The lines that etcd logs at startup, in order. A line's index in this list is its stage (see
 * {@link LogRecord.stage}). The `newRaft` line is an additional, final stage.
 */
const startupStages: readonly RegExp[] = [
  /^(?:etcd Version: |Running:)/,
  /^starting an etcd server$/,
  /^(?:re)?starting (?:local )?member\b|^forcing restart (?:of )?member\b/,
];

/** Creates one record per event of a message. */
function createRecords(
  message: ExtractedLogMessage,
  location: SourceLocation,
  heading: string | null,
): readonly LogRecord[] {
  const { text, parsed, events, suffix, wrappers } = message;
  const { name, timestamp, outer, pid, family } = parseLogLineMetadata(wrappers);
  const fields = wrappers.findLast((part) => typeof part !== "string") ?? null;
  const start =
    parsed?.kind === "newRaft"
      ? startupStages.length
      : startupStages.findIndex((pattern) => pattern.test(text));
  const record = {
    timestamp,
    outer,
    pid,
    family,
    location,
    text,
    parsed,
    event: null,
    origin: name ?? heading,
    owner:
      parsed === null
        ? parseLocalMemberId(text, typeof fields === "string" ? null : fields)
        : loggingMemberIdOf(parsed),
    group: /\b(?:channel|group|shard|range)(?:_?id)?=([\w.-]+)/i.exec(suffix)?.[1] ?? null,
    stage: start === -1 ? null : start,
  };
  if (parsed !== null) return [record];
  return events.map((event, i) => ({ ...record, event, stage: i === 0 ? record.stage : null }));
}

/** The number of lines kept at each end of a run of repeated lines. */
const linesPerRunEnd = 40;
/**
 * The maximum number of runs that the sampler buffers. Each combination of line kind and peer has
 * its own run.
 */
const maxRuns = 200;

interface BufferedLine {
  readonly order: number;
  readonly toRecords: () => readonly LogRecord[];
}

interface Sampler {
  /** Adds a line. Its records are created only if the line is kept, which may be decided later. */
  readonly add: (message: ExtractedLogMessage, toRecords: () => readonly LogRecord[]) => void;
  readonly end: () => void;
}

/**
 * Creates a sampler that bounds memory use. Of a run of repeated lines about connections to a
 * peer, it keeps only those at both ends.
 */
function createSampler(keep: (record: LogRecord) => void): Sampler {
  const runs = new Map<string, BufferedLine[]>();
  let order = 0;
  const pending = (): LogRecord[] =>
    [...runs.values()]
      .flat()
      .sort((a, b) => a.order - b.order)
      .flatMap(({ toRecords }) => toRecords());
  const end = (): void => {
    for (const record of pending()) keep(record);
    runs.clear();
  };
  const add: Sampler["add"] = (message, toRecords) => {
    const kind = samplingKeyOf(message);
    if (kind === null) {
      if (runs.size > 0) end();
      for (const record of toRecords()) keep(record);
    } else {
      if (runs.size >= maxRuns) end();
      const run = runs.get(kind) ?? [];
      if (run.length === 0) runs.set(kind, run);
      run.push({ order, toRecords });
      order += 1;
      if (run.length === 3 * linesPerRunEnd) run.splice(linesPerRunEnd, linesPerRunEnd);
    }
  };
  return { add, end };
}

/** Returns the key by which the sampler groups a line, or null if the line must always be kept. */
function samplingKeyOf({ events: [event] }: ExtractedLogMessage): string | null {
  return event !== undefined && "peer" in event ? `${event.kind} ${event.peer}` : null;
}
