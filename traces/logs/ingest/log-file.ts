/** Reads a file line by line and classifies each line as Raft, server, unparsed or irrelevant. */

import { authorIdOf } from "../etcd/raft-lines.ts";
import {
  crashLoopMessage,
  execFailedMessage,
  parseLocalMemberId,
  startTimeoutMessage,
  unitFailedMessage,
} from "../etcd/server-lines.ts";
import { etcdCallerPattern } from "../etcd/unclassified-errors.ts";
import { isRepetitiveLine } from "../hashicorp/lines.ts";
import type { SourceLocation, UnparsedLine } from "../history/history.ts";
import type { LogRecord, ParsedLogFile } from "../record.ts";
import type { LineSink } from "./archives.ts";
import { isRecognizedMessage } from "./extract-message.ts";
import type { ExtractedMessage } from "./extract-message.ts";
import { createMultilineJoiner } from "./multiline.ts";
import { inferNameFromPath, parseLineOrigin } from "./origin.ts";

/** How many more lines may be kept, from all files together. */
export interface RecordBudget {
  left: number;
}

const unknownShown = 20;

/** The parser's state for one file. */
interface ParserState {
  readonly file: string;
  readonly records: LogRecord[];
  readonly unknown: UnparsedLine[];
  readonly foreign: Map<string, number>;
  readonly formats: { JSON: number; text: number };
  readonly count: Record<
    "lines" | "raft" | "server" | "noise" | "unknown" | "cut" | "etcds" | "tooMany",
    number
  >;
  heading: string | null;
}

export interface LogFileParser extends LineSink {
  /** Returns what has been read so far. */
  readonly snapshot: () => ParsedLogFile;
}

export function createLogFileParser(file: string, room: RecordBudget): LogFileParser {
  let decodingWarnings: readonly string[] = [];
  const log: ParserState = {
    file,
    records: [],
    unknown: [],
    foreign: new Map(),
    heading: null,
    formats: { JSON: 0, text: 0 },
    count: { lines: 0, raft: 0, server: 0, noise: 0, unknown: 0, cut: 0, etcds: 0, tooMany: 0 },
  };
  const sample = createSampler((record) => {
    if (room.left === 0) forgetOldest(log, room);
    if (room.left === 0) {
      log.count.tooMany += 1;
      return;
    }

    room.left -= 1;
    log.records.push(record);
  });
  const joiner = createMultilineJoiner((text, line, messages) =>
    takeLine(log, sample, text, { file, line }, messages),
  );
  return {
    take: (line, number) => {
      log.count.lines = number;
      joiner.take(line, number);
    },
    end: (odd) => {
      joiner.end();
      sample.end();
      decodingWarnings = odd;
    },
    snapshot: () => {
      const { count, records, unknown, formats, foreign } = log;
      const { lines, raft, server, noise, unknown: unknownCount, etcds } = count;
      const warnings = warningsOf({ ...count, joined: joiner.joined() }, decodingWarnings);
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
        truncatedLines: count.cut,
        isPartial: count.tooMany > 0,
      };
      return { records: [...records, ...sample.pending()], report, etcds, foreign };
    },
  };
}

/** Events that are logged once at start-up and stay relevant. */
const lasting: ReadonlySet<string> = new Set(["version", "name", "setting", "memberMap"]);
const lastingMax = 1000;

/** Drops the oldest records, so that a live log can be followed indefinitely. */
function forgetOldest({ records, count }: ParserState, room: RecordBudget): void {
  const oldest = records.splice(0, Math.ceil(records.length / 2));
  const kept = oldest
    .filter(({ event }) => event !== null && lasting.has(event.kind))
    .slice(0, lastingMax);
  // Without its other lines a start would look like one that has just happened.
  records.unshift(...kept.map((record) => ({ ...record, stage: null })));
  room.left += oldest.length - kept.length;
  count.tooMany += oldest.length - kept.length;
}

function takeLine(
  log: ParserState,
  sample: Sampling,
  text: string,
  place: SourceLocation,
  messages: readonly ExtractedMessage[],
): void {
  const { count, unknown } = log;
  if (count.etcds < etcdsMax && (isEtcds(text) || messages.some(isOfEtcd))) count.etcds += 1;
  if (!messages.some(isRecognizedMessage) && isCut(text)) count.cut += 1;
  if (messages.length === 0) takeOther(log, text);
  for (const message of messages) {
    log.formats[message.around.some((part) => typeof part !== "string") ? "JSON" : "text"] += 1;
    if (isRecognizedMessage(message)) {
      const isOfRaft = message.parsed !== null || (message.hashicorp?.isOfRaft ?? false);
      count[isOfRaft ? "raft" : "server"] += 1;
      sample.take(message, () => createRecords(message, place, log.heading));
      continue;
    }
    count.unknown += 1;
    const why = "no line of raft that is known";
    if (unknown.length < unknownShown)
      unknown.push({ ...place, text: message.text.slice(0, 200), why });
  }
}

/** Tests whether a message can only come from etcd, not from a client or another program. */
const isOfEtcd = ({ parsed, events }: ExtractedMessage): boolean =>
  parsed !== null ||
  events.some((event) =>
    "of" in event
      ? ofEtcd.has(event.of) || ofUnit.has(event.why) || inOwnWords.test(event.why)
      : ownEvents.has(event.kind) ||
        ("peer" in event && /^[0-9a-f]{12,16}$/.test(event.peer ?? "")),
  );
const ownEvents: ReadonlySet<string> = new Set([
  "unclassifiedError",
  "diskSlow",
  "heartbeatLate",
  "clusterIdMismatch",
]);
const ofUnit: ReadonlySet<string> = new Set([
  startTimeoutMessage,
  unitFailedMessage,
  execFailedMessage,
  crashLoopMessage,
]);
/** Errors that only etcd, its database, or a client of it has. */
const inOwnWords = new RegExp(
  String.raw`^(?:freepages|page \d+|invalid (?:freelist )?page|etcd stopped)|bbolt\.|\.snap\.db|etcdserver: |etcd --help|` +
    "data directory: |NOSPACE",
);
const ofEtcd: ReadonlySet<string> = new Set([
  "logLost",
  "removed",
  "initialCluster",
  "changeRefused",
]);

/** Counting stops after this many lines have identified the log as etcd's. */
const etcdsMax = 100;

function takeOther(log: ParserState, text: string): void {
  log.count.noise += 1;
  if (text.length > otherMax) return;
  log.heading = parseHeading(text) ?? log.heading;
  const name = foreignProgram(text);
  if (name !== null) log.foreign.set(name, (log.foreign.get(name) ?? 0) + 1);
}

const otherMax = 4000;

/** Parses a section heading that a user or `tail` has added. */
function parseHeading(text: string): string | null {
  const found = headings
    .map((pattern) => pattern.exec(text)?.[1])
    .find((name) => name !== undefined);
  return found === undefined ? null : inferNameFromPath(found);
}

const headings: readonly RegExp[] = [
  /^==> (.{1,200}) <==$/,
  /^(?:\/\/|#+|=+|-{2,}) ?([\w.:/-]{2,100})[ =:-]*$/,
  /^([\w./-]+\.(?:log|txt|journal)):?$/,
];

/** Only etcd's loggers and its unit in the journal write this. */
const etcds = new RegExp(
  String.raw`[CEWNIDT] \\?\| (?:etcdserver|rafthttp|raft|wal|mvcc|embed|etcdmain|snap|auth|pkg)[/\w]*: |` +
    String.raw`\betcd2?\[\d+\]: |^\w{3} [ \d]\d [\d:]{8} \S+ etcd2?: |(?:^|/vendor/)(?:go\.etcd\.io|github\.com/coreos/etcd)/|` +
    String.raw`^etcd-version: \d|^"?(?:etcdserver|etcdmain|rafthttp|mvcc|embed|wal|walpb)(?:/\w+)?: |` +
    String.raw`\] \[kvstore\w*\.go:\d+\] |^\s*Process: \d+ ExecStart=\S*/etcd2?\b|` +
    String.raw`\d{4}/\d\d/\d\d? [\d:]{8} (?:etcd(?:server|main|http)?|rafthttp|raft|wal|snap): |` +
    "etcd cluster is unavailable or misconfigured|addrConn.*:(?:2379|4001)\\b|dropped internal Raft message since|failed to purge (?:snap|wal) file |" +
    String.raw`"caller\\*"\s*:\s*\\*"${etcdCallerPattern}`,
);
const isEtcds = (text: string): boolean => etcds.test(text) && !ofFirst.test(text);

/** etcd 0.4 used a different Raft library. */
const ofFirst = /\[etcd\] \w{3} +\d+ [\d:.]+ [A-Z]+ +\| /;

/** systemctl and less mark the end of a line that is wider than the terminal. */
const isCut = (text: string): boolean =>
  !text.endsWith("}") &&
  (text.endsWith("…") || /\{"[^{}]*(?:\.\.\.|>)$/.test(text)) &&
  isEtcds(text);

/** The stages of a start; newRaft is the last one. */
const stages: readonly RegExp[] = [
  /^(?:etcd Version: |Running:)/,
  /^starting an etcd server$/,
  /^(?:re)?starting (?:local )?member\b|^forcing restart member$/,
];

/** Creates one record per event of a message. */
function createRecords(
  message: ExtractedMessage,
  place: SourceLocation,
  heading: string | null,
): readonly LogRecord[] {
  const { text, parsed, events, after, around, hashicorp } = message;
  const { name, timestamp, outer, pid, family } = parseLineOrigin(around);
  const fields = around.findLast((part) => typeof part !== "string") ?? null;
  const start =
    parsed?.kind === "newRaft" ? stages.length : stages.findIndex((words) => words.test(text));
  const record = {
    timestamp,
    outer,
    pid,
    family,
    place,
    text,
    parsed,
    event: null,
    hashicorp,
    origin: name ?? heading,
    owner:
      parsed === null
        ? parseLocalMemberId(text, typeof fields === "string" ? null : fields)
        : authorIdOf(parsed),
    group: /\b(?:channel|group|shard|range)(?:_?id)?=([\w.-]+)/i.exec(after)?.[1] ?? null,
    stage: start === -1 ? null : start,
  };
  if (parsed !== null || hashicorp !== null) return [record];
  return events.map((event, at) => ({ ...record, event, stage: at === 0 ? record.stage : null }));
}

function warningsOf(
  count: { readonly joined: number; readonly cut: number; readonly tooMany: number },
  odd: readonly string[],
): readonly string[] {
  const warning = (times: number, message: string): readonly string[] =>
    times > 0 ? [`${times} ${message}`] : [];
  return [
    ...odd,
    ...warning(count.joined, "wrapped lines, joined again"),
    ...warning(
      count.cut,
      "lines are cut off at the terminal's width: `journalctl -u etcd --no-pager` gives whole ones",
    ),
    ...warning(
      count.tooMany,
      "older lines are beyond the most that are kept: give a shorter part of the log",
    ),
  ];
}

interface Foreign {
  readonly pattern: RegExp;
  readonly name: string;
}

const foreign: readonly Foreign[] = [
  { pattern: ofFirst, name: "etcd 0.4" },
  { pattern: /\[raft\.rs:\d+\]|\[raft_id=\d+\]/, name: "raft-rs (TiKV)" },
];

/** Identifies another program that wrote the line, or returns null. */
function foreignProgram(line: string): string | null {
  if (!line.includes("raft") && !line.includes("[etcd] ")) return null;
  return foreign.find(({ pattern }) => pattern.test(line))?.name ?? null;
}

/** Lifecycle events are rare, so they are never sampled. */
const rare: ReadonlySet<string> = new Set([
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
const nearMax = 40;
/** Lines are sampled separately for each kind and peer, in at most this many groups. */
const maxRuns = 200;

interface Held {
  readonly message: ExtractedMessage;
  readonly order: number;
  readonly make: () => readonly LogRecord[];
}

interface Sampling {
  /** `make` is called if the line is kept, now or later. */
  readonly take: (message: ExtractedMessage, make: () => readonly LogRecord[]) => void;
  /** Returns the records that are still held back. */
  readonly pending: () => LogRecord[];
  readonly end: () => void;
}

/** Samples repeated lines to bound memory. */
function createSampler(keep: (record: LogRecord) => void): Sampling {
  const runs = new Map<string, Held[]>();
  let order = 0;
  const pending = (): LogRecord[] =>
    [...runs.values()]
      .flat()
      .sort((a, b) => a.order - b.order)
      .flatMap(({ make }) => make());
  const end = (): void => {
    for (const record of pending()) keep(record);
    runs.clear();
  };
  const take: Sampling["take"] = (message, make) => {
    const kind = samplingKeyOf(message);
    if (kind === null) {
      if (runs.size > 0) end();
      for (const record of make()) keep(record);
    } else {
      if (runs.size >= maxRuns) end();
      const run = runs.get(kind) ?? [];
      if (run.length === 0) runs.set(kind, run);
      run.push({ message, order, make });
      order += 1;
      if (run.length === 3 * nearMax)
        run.splice(nearMax, nearMax, longest(run.slice(nearMax, 2 * nearMax)));
    }
  };
  return { take, pending, end };
}

/** Returns the sampling key of a repetitive line, or null for a rare one. */
function samplingKeyOf({ parsed, events: [event], hashicorp }: ExtractedMessage): string | null {
  if (hashicorp !== null)
    return isRepetitiveLine(hashicorp) ? `${hashicorp.kind} ${hashicorp.values.peer}` : null;
  if (parsed !== null || event === undefined || rare.has(event.kind)) return null;
  return "peer" in event ? `${event.kind} ${event.peer}` : event.kind;
}

/** Returns the line with the longest duration, which represents the omitted ones. */
function longest(run: readonly Held[]): Held {
  const tookMs = ({ message }: Held): number => {
    const [event] = message.events;
    if (event?.kind === "heartbeatLate") return event.byMs ?? 0;
    return event !== undefined && "tookMs" in event ? (event.tookMs ?? 0) : 0;
  };
  return run.reduce((worst, one) => (tookMs(one) > tookMs(worst) ? one : worst));
}
