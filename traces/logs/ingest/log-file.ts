/**
 * Parses one log file. Each line is classified as a Raft library line, a server line, an
 * unrecognized Raft line or noise.
 */

import { maxBy } from "es-toolkit";

import { formatCountWithNoun } from "../../util/format.ts";
import { loggingMemberIdOf } from "../etcd/raft-lines.ts";
import {
  kubeletCrashLoopReasonText,
  systemdExecFailedReasonText,
  parseLocalMemberId,
  systemdStartTimeoutReasonText,
  systemdUnitFailedReasonText,
} from "../etcd/server-lines.ts";
import { etcdZapCallerPattern } from "../etcd/unclassified-errors.ts";
import type { SourceLocation, UnparsedLine } from "../history/history.ts";
import type { LogRecord, ParsedLogFile } from "../record.ts";
import type { LineSink } from "./lines.ts";
import { isRecognizedLogMessage } from "./extract-message.ts";
import type { ExtractedLogMessage } from "./extract-message.ts";
import { createMultilineJoiner } from "./multiline.ts";
import { inferMemberNameFromPath, parseLogLineMetadata } from "./origin.ts";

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
  readonly foreignLineCounts: Map<string, number>;
  readonly formats: { JSON: number; text: number };
  readonly count: Record<
    "lines" | "raft" | "server" | "noise" | "unknown" | "truncated" | "etcd" | "dropped",
    number
  >;
  /** The member named by the latest section heading (such as `==> etcd-1.log <==`), or null. */
  heading: string | null;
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
    foreignLineCounts: new Map(),
    heading: null,
    formats: { JSON: 0, text: 0 },
    count: {
      lines: 0,
      raft: 0,
      server: 0,
      noise: 0,
      unknown: 0,
      truncated: 0,
      etcd: 0,
      dropped: 0,
    },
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
  const joiner = createMultilineJoiner((text, line, messages) =>
    processLine(state, sampler, text, { file, line }, messages),
  );
  return {
    writeLine: (line, number) => {
      state.count.lines = number;
      joiner.writeLine(line, number);
    },
    end: (warnings) => {
      joiner.end();
      sampler.end();
      decodingWarnings = warnings;
    },
    getResult: () => {
      const { count, records, unknown, formats, foreignLineCounts } = state;
      const { lines, raft, server, noise, unknown: unknownCount } = count;
      const warnings = [...decodingWarnings, ...listWarnings(count, joiner.joinedCount())];
      const report = {
        file,
        lines,
        raft,
        server,
        noise,
        unknown,
        unknownCount,
        formats,
        warnings,
        truncatedLines: count.truncated,
        isPartial: count.dropped > 0,
      };
      return {
        records,
        report,
        etcdLineCount: count.etcd,
        foreignLineCounts,
      };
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
  messages: readonly ExtractedLogMessage[],
): void {
  const { count, unknown } = state;
  if (count.etcd < maxEtcdLineCount && (isEtcdLine(text) || messages.some(isEtcdMessage)))
    count.etcd += 1;
  if (!messages.some(isRecognizedLogMessage) && isTruncatedLine(text)) count.truncated += 1;
  if (messages.length === 0) processIrrelevantLine(state, text);
  for (const message of messages) {
    state.formats[message.wrappers.some((part) => typeof part !== "string") ? "JSON" : "text"] += 1;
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

/** Tests whether a message can only come from etcd, not from a client or another program. */
const isEtcdMessage = ({ parsed, events }: ExtractedLogMessage): boolean =>
  parsed !== null ||
  events.some((event) =>
    "errorKind" in event
      ? etcdFailureKinds.has(event.errorKind) ||
        supervisorReasons.has(event.message) ||
        etcdErrorPattern.test(event.message)
      : etcdEventKinds.has(event.kind) ||
        ("peer" in event && /^[0-9a-f]{12,16}$/.test(event.peer ?? "")),
  );
const etcdEventKinds: ReadonlySet<string> = new Set([
  "unclassifiedError",
  "diskSlow",
  "heartbeatLate",
  "clusterIdMismatch",
]);
const supervisorReasons: ReadonlySet<string> = new Set([
  systemdStartTimeoutReasonText,
  systemdUnitFailedReasonText,
  systemdExecFailedReasonText,
  kubeletCrashLoopReasonText,
]);
/** Matches errors that are specific to etcd, bbolt or an etcd client. */
const etcdErrorPattern = new RegExp(
  String.raw`^(?:freepages|page \d+|invalid (?:freelist )?page|etcd stopped)|bbolt\.|\.snap\.db|etcdserver: |etcd --help|` +
    "data directory: |NOSPACE",
);
const etcdFailureKinds: ReadonlySet<string> = new Set([
  "logLost",
  "removed",
  "initialCluster",
  "changeRefused",
]);

/** The maximum number of etcd-specific lines to count, which is enough to identify an etcd log. */
const maxEtcdLineCount = 100;

function processIrrelevantLine(state: ParserState, text: string): void {
  state.count.noise += 1;
  if (text.length > maxIrrelevantLineLength) return;
  state.heading = parseHeading(text) ?? state.heading;
  const name = detectUnsupportedProgram(text);
  if (name !== null)
    state.foreignLineCounts.set(name, (state.foreignLineCounts.get(name) ?? 0) + 1);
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

/** Matches text that is specific to etcd's loggers or to its systemd unit. */
const etcdLinePattern = new RegExp(
  String.raw`[CEWNIDT] \\?\| (?:etcdserver|rafthttp|raft|wal|mvcc|embed|etcdmain|snap|auth|pkg)[/\w]*: |` +
    String.raw`\betcd2?\[\d+\]: |^\w{3} [ \d]\d [\d:]{8} \S+ etcd2?: |(?:^|/vendor/)(?:go\.etcd\.io|github\.com/coreos/etcd)/|` +
    String.raw`^etcd-version: \d|^"?(?:etcdserver|etcdmain|rafthttp|mvcc|embed|wal|walpb)(?:/\w+)?: |` +
    String.raw`\] \[kvstore\w*\.go:\d+\] |^\s*Process: \d+ ExecStart=\S*/etcd2?\b|` +
    String.raw`\d{4}/\d\d/\d\d? [\d:]{8} (?:etcd(?:server|main|http)?|rafthttp|raft|wal|snap): |` +
    "etcd cluster is unavailable or misconfigured|addrConn.*:(?:2379|4001)\\b|dropped internal Raft message since|failed to purge (?:snap|wal) file |" +
    String.raw`"caller\\*"\s*:\s*\\*"${etcdZapCallerPattern}`,
);
const isEtcdLine = (text: string): boolean =>
  etcdLinePattern.test(text) && !etcd04Pattern.test(text);

/** Matches a line of etcd 0.4, which is unsupported because it used a different Raft library. */
const etcd04Pattern = /\[etcd\] \w{3} +\d+ [\d:.]+ [A-Z]+ +\| /;

/** Tests for an etcd line that systemctl or less truncated to the width of the terminal. */
const isTruncatedLine = (text: string): boolean =>
  !text.endsWith("}") &&
  (text.endsWith("…") || /\{"[^{}]*(?:\.\.\.|>)$/.test(text)) &&
  isEtcdLine(text);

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

function listWarnings(count: ParserState["count"], joined: number): readonly string[] {
  const warnings: string[] = [];
  if (joined > 0) warnings.push(`joined ${formatCountWithNoun(joined, "wrapped line")}`);
  if (count.truncated > 0)
    warnings.push(
      `${formatCountWithNoun(count.truncated, "line")} ${count.truncated === 1 ? "was" : "were"} truncated to the terminal width; export the log with "journalctl -u etcd --no-pager"`,
    );
  if (count.dropped > 0)
    warnings.push(
      `dropped ${formatCountWithNoun(count.dropped, "older line")} to stay within the memory limit; pass a shorter section of the log`,
    );
  return warnings;
}

interface UnsupportedProgram {
  readonly pattern: RegExp;
  readonly name: string;
}

const unsupportedPrograms: readonly UnsupportedProgram[] = [
  { pattern: etcd04Pattern, name: "etcd 0.4" },
  { pattern: /\[raft\.rs:\d+\]|\[raft_id=\d+\]/, name: "raft-rs (TiKV)" },
];

/** Returns the name of the unsupported Raft implementation that wrote a line, or null. */
function detectUnsupportedProgram(line: string): string | null {
  if (!line.includes("raft") && !line.includes("[etcd] ")) return null;
  return unsupportedPrograms.find(({ pattern }) => pattern.test(line))?.name ?? null;
}

/** Lifecycle events, which the sampler never drops because they are rare. */
const unsampledEventKinds: ReadonlySet<string> = new Set([
  "version",
  "name",
  "setting",
  "started",
  "tickAdvance",
  "memberMap",
  "stopping",
  "transferStarted",
  "transferFinished",
  "transferFailed",
]);

/** The number of lines kept at each end of a run of repeated lines. */
const linesPerRunEnd = 40;
/**
 * The maximum number of runs that the sampler buffers. Each combination of line kind and peer has
 * its own run.
 */
const maxRuns = 200;

interface BufferedLine {
  readonly message: ExtractedLogMessage;
  readonly order: number;
  readonly toRecords: () => readonly LogRecord[];
}

interface Sampler {
  /** Adds a line. Its records are created only if the line is kept, which may be decided later. */
  readonly add: (message: ExtractedLogMessage, toRecords: () => readonly LogRecord[]) => void;
  readonly end: () => void;
}

/**
 * Creates a sampler that bounds memory use. It keeps the lines at both ends of a run of repeated
 * lines. Of the lines in between, it keeps only the one that reports the longest duration.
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
      run.push({ message, order, toRecords });
      order += 1;
      if (run.length === 3 * linesPerRunEnd)
        run.splice(
          linesPerRunEnd,
          linesPerRunEnd,
          findSlowestLine(run.slice(linesPerRunEnd, 2 * linesPerRunEnd)),
        );
    }
  };
  return { add, end };
}

/** Returns the key by which the sampler groups a line, or null if the line must always be kept. */
function samplingKeyOf({ parsed, events: [event] }: ExtractedLogMessage): string | null {
  if (parsed !== null || event === undefined || unsampledEventKinds.has(event.kind)) return null;
  return "peer" in event ? `${event.kind} ${event.peer}` : event.kind;
}

/**
 * Returns the line that reports the longest duration. That line is kept in place of the omitted
 * lines.
 */
function findSlowestLine(run: readonly BufferedLine[]): BufferedLine {
  const tookMs = ({ message }: BufferedLine): number => {
    const [event] = message.events;
    if (event?.kind === "heartbeatLate") return event.lateMs ?? 0;
    return event !== undefined && "durationMs" in event ? (event.durationMs ?? 0) : 0;
  };
  return maxBy(run, tookMs)!;
}
