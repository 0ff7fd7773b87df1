/**
 * Turns the lines of one file into records, and counts them. A line is one of these:
 *
 *     a Raft line            I | raft: 4bc7141c11bf71da became follower at term 151
 *     a server line          I | rafthttp: peer 9c64fba479c5e94 became active
 *     an unknown Raft line   I | raft: 4bc7141c11bf71da became follo
 *     noise                  W | etcdserver: apply entries took too long
 *
 * Whichever it is, a line at the level "warning" or "error" is also counted as a warning.
 */

import { loggingMemberIdOf } from "#traces/format/raft-lines.ts";
import type { SourceLocation } from "#traces/logs/findings.ts";
import type { LogTimestamp, UnparsedLine } from "#traces/logs/history/history.ts";
import type { FilePath } from "#traces/logs/history/identifiers.ts";
import { extractTimestamps } from "#traces/logs/history/timestamps.ts";
import { hasEtcdSource, hasEtcdUnit, isEtcdMessage, isEtcdUsage } from "./etcd-signs.ts";
import {
  extractLogMessages,
  findInnermostFields,
  type ExtractedLogMessage,
  type RaftMessage,
  type ServerMessage,
  type WarningMessage,
} from "./extract-message.ts";
import { inferMemberNameFromPath, parseLogLineMetadata } from "./origin.ts";
import type { RecordBuffer } from "./record-limit.ts";
import { startupStages, type RaftRecord, type ServerRecord, type StartupStage } from "./record.ts";
import { parseLocalMemberId, rejectedOptions } from "./server-lines.ts";
import { ServerWarningCounter } from "./warning-counter.ts";

/** A file's report quotes at most this many unknown Raft lines, and this much of each. */
const maxUnknownExamples = 20;
const maxExampleLength = 200;

/** Matches the message of an indented JSON entry, whose time and other fields are on other lines. */
const loneMessageField = /^\s+"msg": "[^"]*",?\s*$/;

export class LineParser {
  readonly file: FilePath;
  readonly #records: RecordBuffer;
  readonly #warnings = new ServerWarningCounter();
  readonly #infoLines = new InfoLineTracker();
  readonly #counts = { raft: 0, server: 0, noise: 0, unknownCount: 0 };
  readonly #unknown: UnparsedLine[] = [];
  /** The member that the latest heading names, such as `==> etcd-1.log <==`. */
  #heading: string | null = null;
  #showsEtcd = false;

  constructor(file: FilePath, records: RecordBuffer) {
    this.file = file;
    this.#records = records;
  }

  parse(text: string, line: number): void {
    const location = { file: this.file, line };
    const messages = extractUsableMessages(text);

    const showsEtcd = messages.some(isEtcdMessage) || hasEtcdSource(text);
    this.#showsEtcd ||= showsEtcd;
    if (isEtcdUsage(text)) this.#records.markLastAsEtcd();
    this.#infoLines.add(text);

    for (const message of messages) {
      if (message.kind === "warning") {
        this.#addWarning(message, location, messages.some(reportsOnPeer));
        this.#showsEtcd ||= namesMember(message) || hasEtcdUnit(text);
      } else if (message.kind === "unknownRaft") {
        this.#addUnknown(message.text, location);
      } else {
        const context = {
          location,
          heading: this.#heading,
          showsEtcd: showsEtcd || hasEtcdUnit(text),
        };
        this.#addRecords(message, context);
      }
    }

    if (messages.every(({ kind }) => kind === "warning")) {
      this.#counts.noise += 1;
      this.#heading = parseHeading(text) ?? this.#heading;
    }
  }

  finish() {
    const { records, dropped } = this.#records.finish();
    return {
      records,
      serverWarnings: this.#warnings.list(),
      showsEtcd: this.#showsEtcd,
      droppedLines: dropped + this.#warnings.droppedLines,
      statistics: { ...this.#counts, ...this.#infoLines.readTimes(), unknown: this.#unknown },
    };
  }

  #addRecords(message: RaftMessage | ServerMessage, context: LineContext): void {
    this.#counts[message.kind] += 1;
    if (message.kind === "raft") this.#records.add(createRaftRecord(message, context));
    else for (const record of createServerRecords(message, context)) this.#records.add(record);
  }

  #addWarning(
    { warning, wrappers }: WarningMessage,
    location: SourceLocation,
    isAboutPeer: boolean,
  ) {
    const { origin, timestamp, pid } = parseLogLineMetadata(wrappers);
    this.#warnings.add({
      location,
      timestamp,
      origin: origin ?? this.#heading,
      pid,
      isAboutPeer,
      ...warning,
    });
  }

  #addUnknown(text: string, { file, line }: SourceLocation): void {
    this.#counts.unknownCount += 1;
    if (this.#unknown.length < maxUnknownExamples)
      this.#unknown.push({ file, line, text: text.slice(0, maxExampleLength) });
  }
}

/**
 * After `jq .`, each message stands on a line of its own, without its time. A history built from those
 * would show a false outage, so its Raft lines count as unknown, and the user is told to use `jq -c`.
 */
function extractUsableMessages(line: string): readonly ExtractedLogMessage[] {
  const messages = extractLogMessages(line);
  if (!loneMessageField.test(line)) return messages;
  return messages
    .filter((message) => message.kind === "raft")
    .map(({ text }) => ({ kind: "unknownRaft", text }));
}

const reportsOnPeer = (message: ExtractedLogMessage): boolean =>
  message.kind === "server" && message.events.some((event) => "peer" in event);

const namesMember = ({ warning }: WarningMessage): boolean =>
  warning.memberId !== null || warning.failure?.peer != null;

interface LineContext {
  readonly location: SourceLocation;
  readonly heading: string | null;
  readonly showsEtcd: boolean;
}

/** Matches a field after a Raft message that names its group, such as `channel=sales`. */
const groupField = /\b(?:channel|group|shard|range)(?:_?id)?=([\w.-]+)/i;

// The next two functions spell out every field, because records that are built with spread syntax
// take a sixth more memory, and half as much time again.

function createRaftRecord(message: RaftMessage, context: LineContext): RaftRecord {
  const { text, parsed, suffix, wrappers } = message;
  const metadata = parseLogLineMetadata(wrappers);
  return {
    source: "raft",
    location: context.location,
    timestamp: metadata.timestamp,
    outerTimestamp: metadata.outerTimestamp,
    origin: metadata.origin ?? context.heading,
    pid: metadata.pid,
    statedId: loggingMemberIdOf(parsed),
    showsEtcd: context.showsEtcd,
    startupStage: parsed.kind === "newRaft" ? startupStages.raft : null,
    text,
    parsed,
    callerRelease: metadata.callerRelease,
    group: groupField.exec(suffix)?.[1] ?? null,
    followsDroppedLines: false,
  };
}

function createServerRecords(message: ServerMessage, context: LineContext): ServerRecord[] {
  const { text, events, wrappers } = message;
  const metadata = parseLogLineMetadata(wrappers);
  const statedId = parseLocalMemberId(text, findInnermostFields(wrappers));
  return events.map((event, i) => ({
    source: "server",
    location: context.location,
    timestamp: metadata.timestamp,
    outerTimestamp: metadata.outerTimestamp,
    origin: metadata.origin ?? context.heading,
    pid: metadata.pid,
    statedId,
    showsEtcd: context.showsEtcd,
    // A stage that repeats is a restart, so only one of a line's records may have it.
    startupStage: i === 0 ? parseStartupStage(text) : null,
    text,
    event,
  }));
}

function parseStartupStage(text: string): StartupStage | null {
  if (/^(?:etcd Version: |Running:)/.test(text)) return startupStages.version;
  if (text === "starting an etcd server" || rejectedOptions.test(text))
    return startupStages.options;
  if (/^(?:re)?starting (?:local )?member\b|^forcing restart (?:of )?member\b/.test(text))
    return startupStages.member;
  return null;
}

const headingPatterns: readonly RegExp[] = [
  // What `tail` prints between files: `==> etcd-1.log <==`.
  /^==> (.{1,200}) <==$/,
  // What users type: `# etcd-1`, `// etcd-1`, `=== etcd-1 ===` or `--- etcd-1 ---`.
  /^(?:\/\/|#{1,200}|={1,200}|-{2,200}) ?([\w.:/-]{2,100})[ =:-]{0,200}$/,
  // The name of a file alone: `etcd-1.log:`.
  /^([\w./-]{1,200}\.(?:log|txt|journal)):?$/,
];

/** Returns the member that a heading names, or null if the line is no heading or names none. */
function parseHeading(line: string): string | null {
  const [title] = headingPatterns.flatMap((pattern) => pattern.exec(line)?.[1] ?? []);
  return title === undefined ? null : inferMemberNameFromPath(title);
}

/** The level and the time of a line are within this many characters, unless a shipper wraps it. */
const maxPrefixLength = 200;

/** Matches the level "info" in JSON, in capnslog's format and in zap's console format. */
const infoLevel = /level\\*"\W{1,6}info|\bI \\?\| |\t(?:info|INFO)\t/;

/** These packages log at the level "info" before `--log-level` applies. */
const earlyPackages = /etcdmain|flags[/:]/;

/**
 * Finds a file's first and last line at the level "info". Raft logs at that level, so between those
 * lines, the file would have shown an election.
 */
class InfoLineTracker {
  #first: string | null = null;
  #last: string | null = null;

  add(line: string): void {
    if (this.#first !== null) {
      if (isAtInfoLevel(line.slice(0, maxPrefixLength))) this.#last = line;
      return;
    }
    // The first line decides whether the file has that level at all, so all of it is searched. A
    // filter such as `grep error` keeps the few informational lines that mention one.
    if (!/fail|error|warn/i.test(line) && isAtInfoLevel(line)) this.#first = this.#last = line;
  }

  readTimes() {
    return {
      firstInfoTimes: readTimestamps(this.#first),
      lastInfoTimes: readTimestamps(this.#last),
    };
  }
}

const isAtInfoLevel = (text: string): boolean => infoLevel.test(text) && !earlyPackages.test(text);

const readTimestamps = (line: string | null): readonly LogTimestamp[] | null =>
  line === null ? null : extractTimestamps(line.slice(0, maxPrefixLength)).timestamps;
