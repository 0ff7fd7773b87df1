/**
 * Parses log files. Each line is classified as a Raft library line, a server line, an
 * unrecognized Raft line or noise.
 */

import { maxBy, partition } from "es-toolkit";

import { formatCountWithNoun, describeSystemError } from "#traces/util/format.ts";
import { loggingMemberIdOf } from "#traces/format/raft-lines.ts";
import { parseLocalMemberId, rejectedOptions } from "./server-lines.ts";
import type { UnparsedLine } from "#traces/logs/history/history.ts";
import { extractTimestamps } from "#traces/logs/history/timestamps.ts";
import type { LogRecord, ParsedLogFile } from "./record.ts";
import type { StreamedLogFile } from "#traces/logs/files/sources.ts";
import { readLines } from "#traces/logs/files/lines.ts";
import {
  extractLogMessages,
  findInnermostFields,
  isRecognizedLogMessage,
  type ExtractedLogMessage,
} from "./extract-message.ts";
import { inferMemberNameFromPath, parseLogLineMetadata } from "./origin.ts";
import { ServerWarningCounter } from "./server-warnings.ts";
import type { SourceLocation } from "#traces/logs/findings.ts";
import { LineRestorer } from "./screen-rows.ts";

/** The maximum number of unrecognized Raft lines that a file's report quotes. */
const maxUnknownExamples = 20;

/** The parser's state for one file. */
class ParserState {
  records: LogRecord[] = [];
  readonly unknown: UnparsedLine[] = [];
  readonly warnings: string[] = [];
  readonly serverWarnings = new ServerWarningCounter();
  readonly count = { lines: 0, raft: 0, server: 0, noise: 0, unknownCount: 0, cutLines: 0 };
  droppedRecords = 0;
  /** The member named by the latest section heading (such as `==> etcd-1.log <==`), or null. */
  heading: string | null = null;
  isEtcdLog = false;
  firstInfoLine: string | null = null;
  lastInfoLine: string | null = null;

  constructor(readonly file: string) {}
}

/** The level and the time of a line are within this many characters, unless a shipper wraps it. */
const maxPrefixLength = 200;
const linesBetweenReports = 5000;

const ownFormat = /"format":\s*"quorate-([a-z]+)/;
const maxHeaderLines = 5;
export const isOwnTrace = 'it is a trace and not a log; "quorate replay" verifies it';
export const isOwnDocument = "it is a document of quorate and not a log";

/**
 * Parses files, of which at most `maxRecords` records are kept in all. `readErrors` gives the reason
 * for each file that could not be read to its end.
 */
export async function parseLogFiles(
  files: readonly StreamedLogFile[],
  maxRecords: number,
  onProgress?: (reached: SourceLocation) => void,
): Promise<{ logs: ParsedLogFile[]; readErrors: Map<string, string> }> {
  const states: ParserState[] = [];
  let room = maxRecords;
  const readErrors = new Map<string, string>();
  for (const { name: file, chunks } of files) {
    const state = new ParserState(file);
    states.push(state);
    onProgress?.({ file, line: 0 });
    const restorer = new LineRestorer((text, line) => {
      for (const record of parseLine(state, text, line)) {
        if (room <= 0) room += dropRecords(states);
        room -= 1;
        state.records.push(record);
      }
    });
    const onLine = (row: string): void => {
      // Traces and reports quote the lines of logs, but not in their order.
      const format = state.count.lines < maxHeaderLines && ownFormat.exec(row)?.[1];
      if (format) throw new Error(format === "trace" ? isOwnTrace : isOwnDocument);
      restorer.add(row);
      const line = ++state.count.lines;
      if (line % linesBetweenReports === 0) onProgress?.({ file, line });
    };
    await readLines(chunks, onLine, state.warnings).catch((error: unknown) => {
      const reason = describeSystemError(error);
      readErrors.set(file, reason);
      state.warnings.unshift(`reading stopped before the end of the file (${reason})`);
    });
    restorer.finish();
    state.count.cutLines = restorer.cutLines;
  }
  return { logs: states.map(finishFile), readErrors };
}

function finishFile(state: ParserState): ParsedLogFile {
  const { file, records, unknown, warnings, isEtcdLog } = state;
  const lost = state.droppedRecords + state.serverWarnings.dropped;
  if (lost > 0)
    warnings.push(
      `dropped ${formatCountWithNoun(lost, "line")} to stay within the memory limit, so counts may be too low`,
    );
  const serverWarnings = [...state.serverWarnings.entries.values()];
  const readTimes = (line: string | null) =>
    line === null ? null : extractTimestamps(line.slice(0, maxPrefixLength)).timestamps;
  const times = {
    firstInfoTimes: readTimes(state.firstInfoLine),
    lastInfoTimes: readTimes(state.lastInfoLine),
  };
  const report = { file, ...state.count, ...times, unknown, warnings, serverWarnings };
  return { records, report, isEtcdLog };
}

/** Events that are logged only at startup, and are therefore kept when old records are dropped. */
const persistentEventKinds = new Set(["version", "name", "setting", "memberMap"]);
const maxPersistentRecords = 1000;

/**
 * Makes room in the largest file. Repetitions are dropped first, so that a long outage keeps its
 * beginning. If that frees too little, the older half of the file is dropped.
 *
 * @returns The number of records that were dropped.
 */
function dropRecords(states: readonly ParserState[]): number {
  const state = maxBy(states, ({ records }) => records.length)!;
  const { length } = state.records;
  let kept = dropRepetitions(state.records);
  if (kept.length > 0.75 * length) {
    const startup = kept
      .splice(0, Math.ceil(kept.length / 2))
      .filter(({ event }) => event !== null && persistentEventKinds.has(event.kind))
      .slice(0, Math.min(maxPersistentRecords, length / 4));
    // Clear the startup stage, so that the retained lines are not mistaken for a recent restart.
    kept = [...startup.map((record) => ({ ...record, stage: null })), ...kept];
  }
  state.records = kept;
  state.droppedRecords += length - kept.length;
  return length - kept.length;
}

/** The number of records that are kept on each side of a change of leader, process or membership. */
const recordsAroundChange = 300;

/** Keeps the records near a change, and the first report of each kind about each peer after it. */
function dropRepetitions(records: readonly LogRecord[]): LogRecord[] {
  const isChange = ({ parsed, event }: LogRecord): boolean =>
    parsed === null
      ? !("peer" in event!) && event!.kind !== "stalled"
      : parsed.source === "node" || parsed.kind === "becameLeader" || "voters" in parsed.fields;
  const isNear = records.map((_, i) => i < recordsAroundChange);
  for (const [i, record] of records.entries()) {
    if (isChange(record) || i === records.length - 1)
      isNear.fill(true, Math.max(0, i - recordsAroundChange), i + recordsAroundChange);
  }
  const reports = new Set<string>();
  let followsGap = false;
  return records.flatMap((record, i) => {
    if (isChange(record)) reports.clear();
    const report = JSON.stringify(record.event !== null && "peer" in record.event && record.event);
    const isKept = isNear[i]! || !reports.has(report);
    reports.add(report);
    if (record.parsed === null) return isKept ? record : [];
    const marked = followsGap ? { ...record, followsGap } : record;
    followsGap = !isKept;
    return isKept ? marked : [];
  });
}

/** Returns the records of a line, and adds the line to the counts and warnings of its file. */
function parseLine(state: ParserState, text: string, line: number): LogRecord[] {
  const location = { file: state.file, line };
  const isFragment = loneMessageField.test(text);
  const extracted = extractLogMessages(text).filter(({ parsed }) => !isFragment || parsed !== null);
  const [warnings, messages] = partition(extracted, (found) => "warning" in found);
  for (const { warning, wrappers } of warnings) {
    const { origin: name, timestamp, pid } = parseLogLineMetadata(wrappers);
    const origin = name ?? state.heading;
    const isAboutPeer = messages.some(({ events }) => events.some((event) => "peer" in event));
    state.serverWarnings.add({ ...warning!, location, timestamp, origin, pid, isAboutPeer });
    state.isEtcdLog ||= !!(warning!.memberId ?? warning!.failure?.peer) || etcdUnit.test(text);
  }
  const { count, unknown } = state;
  const showsEtcd = messages.some(isEtcdMessage) || etcdSource.test(text);
  state.isEtcdLog ||= showsEtcd;
  if (text.includes("etcd [flags]") && state.records.length > 0)
    state.records.at(-1)!.showsEtcd = true;
  const prefix = text.slice(0, state.lastInfoLine === null ? undefined : maxPrefixLength);
  // A filter for errors keeps the few informational lines that mention one.
  const mayBeFiltered = state.lastInfoLine === null && /fail|error|warn/i.test(text);
  if (!mayBeFiltered && infoLevel.test(prefix) && !/etcdmain|flags[/:]/.test(prefix))
    state.lastInfoLine = text;
  state.firstInfoLine ??= state.lastInfoLine;
  if (messages.length === 0) {
    count.noise += 1;
    state.heading = parseHeading(text) ?? state.heading;
    return [];
  }
  const source = { location, origin: state.heading, showsEtcd: showsEtcd || etcdUnit.test(text) };
  return messages.flatMap((message) => {
    if (isRecognizedLogMessage(message) && !isFragment) {
      count[message.parsed === null ? "server" : "raft"] += 1;
      return createRecords(message, source);
    }
    count.unknownCount += 1;
    if (unknown.length < maxUnknownExamples)
      unknown.push({ ...location, text: message.text.slice(0, 200) });
    return [];
  });
}

/** Matches the message of an indented JSON entry, whose time and other fields are on other lines. */
const loneMessageField = /^\s+"msg": "[^"]*",?\s*$/;

/** The events that the lines of other programs and of the journal can also produce. */
const genericEventKinds = new Set(["memberMap", "stopping", "rebooted", "exitReport", "panic"]);

/** Matches the server's usage, or a package of it as the source of a line. Raft and etcdmain have other users. */
const etcdSource =
  /(?:caller\W{1,6}|\t|[INWEC] \\?\| )(?:etcdserver|etcdhttp|auth(?=: |\/s)|embed|mvcc|wal|rafthttp|v3rpc|(?:v3)?compactor|traceutil|(?:pkg\/)?fileutil)(?:: |\/(?!zap_raft)\w+\.go:)|etcd \[flags\]|etcdmain: error verifying|C \\?\| etcdmain: |(?:caller\W{1,6}|\t)etcdmain\/etcd\.go:/;

/** Matches the journal's prefix for a program that runs etcd. */
const etcdUnit = /\s(?:etcd|k3s|rke2)[\w-]*\[\d+\]: /;

/** Matches the level "info". The packages etcdmain and flags use it before `--log-level` applies. */
const infoLevel = /level\\*"\W{1,6}info|\bI \\?\| |\t(?:info|INFO)\t/;

/** Tests whether a message can only come from etcd. */
const isEtcdMessage = ({ parsed, events }: ExtractedLogMessage): boolean =>
  parsed !== null || events.some(({ kind }) => !genericEventKinds.has(kind));

/**
 * Parses a section heading, such as those that `tail` prints between files. Returns the member that
 * it names, or null.
 */
function parseHeading(text: string): string | null {
  const [title] = headingPatterns.flatMap((pattern) => pattern.exec(text)?.[1] ?? []);
  return title === undefined ? null : inferMemberNameFromPath(title);
}

const headingPatterns: readonly RegExp[] = [
  /^==> (.{1,200}) <==$/,
  /^(?:\/\/|#{1,200}|={1,200}|-{2,200}) ?([\w.:/-]{2,100})[ =:-]{0,200}$/,
  /^([\w./-]{1,200}\.(?:log|txt|journal)):?$/,
];

/**
 * The lines that etcd logs at startup, in order. A line's index in this list is its stage (see
 * {@link LogRecord.stage}). The `newRaft` line is an additional, final stage.
 */
const startupStages: readonly RegExp[] = [
  /^(?:etcd Version: |Running:)/,
  new RegExp(`^starting an etcd server$|${rejectedOptions.source}`),
  /^(?:re)?starting (?:local )?member\b|^forcing restart (?:of )?member\b/,
];

/** Creates one record per event of a message. */
function createRecords(
  { text, parsed, events, suffix, wrappers }: ExtractedLogMessage,
  {
    location,
    origin: heading,
    showsEtcd = false,
  }: Pick<LogRecord, "location" | "origin" | "showsEtcd">,
): readonly LogRecord[] {
  const { origin, timestamp, outer, pid, family } = parseLogLineMetadata(wrappers);
  const fields = findInnermostFields(wrappers);
  const start =
    parsed?.kind === "newRaft"
      ? startupStages.length
      : startupStages.findIndex((pattern) => pattern.test(text));
  // Objects that are created with spread syntax use more memory.
  const record = {
    timestamp,
    outer,
    pid,
    family,
    location,
    showsEtcd,
    text,
    parsed,
    event: null,
    origin: origin ?? heading,
    owner: parsed === null ? parseLocalMemberId(text, fields) : loggingMemberIdOf(parsed),
    group: /\b(?:channel|group|shard|range)(?:_?id)?=([\w.-]+)/i.exec(suffix)?.[1] ?? null,
    stage: start === -1 ? null : start,
  };
  if (parsed !== null) return [record];
  return events.map((event, i) => ({ ...record, event, stage: i === 0 ? record.stage : null }));
}
