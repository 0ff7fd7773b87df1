/**
 * Turns the lines of one file into records, and counts them. A line is one of these:
 *
 *     a Raft line            I | raft: 4bc7141c11bf71da became follower at term 151
 *     a server line          I | rafthttp: peer 9c64fba479c5e94 became active
 *     a partial line         I | raft: 4bc7141c11bf71da became follo
 *     noise                  W | etcdserver: apply entries took too long
 *
 * Whichever it is, a fatal error or a serious warning is also kept as a problem.
 */

import { loggingMemberIdOf } from "#traces/format/raft-lines.ts";
import {
  maxCutLines,
  type CutLine,
  type LoggedProblem,
} from "#checker/analysis/logs/history/history.ts";
import type { SourceLocation } from "#traces/files/location.ts";
import type { FilePath, MemberId } from "#checker/analysis/logs/history/identifiers.ts";
import { readOwnTerm } from "#checker/analysis/logs/history/missing-lines.ts";
import { extractTimestamps } from "#checker/analysis/logs/history/timestamps.ts";
import { hasEtcdSource, hasEtcdUnit, isEtcdMessage } from "./etcd-signs.ts";
import {
  classifyFragment,
  extractLogMessages,
  findInnermostFields,
  findWriterId,
  isUnfinishedEntry,
  type ExtractedLogMessage,
  type RaftMessage,
  type ServerMessage,
} from "./extract-message.ts";
import { inferMemberNameFromPath, parseLogLineMetadata } from "./origin.ts";
import { PartialLines } from "./partial-lines.ts";
import type { RecordBuffer } from "./record-limit.ts";
import { startupStages, type RaftRecord, type ServerRecord, type StartupStage } from "./record.ts";
import { parseLocalMemberId, rejectedOptions } from "./server-lines.ts";
import { shortenMessage } from "./server-warnings.ts";
import type { Fragment, Line, LossSink } from "./unwrap/sink.ts";

const maxProblems = 20;
const maxWarnings = 3;

/** Matches how a line begins before etcd 3.4, as in `2017-03-13 05:51:09.200992 I | `. */
const capnslogPrefix = String.raw`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{6} [CEWNIDT] \| `;
const capnslogLine = new RegExp(`^${capnslogPrefix}`);
const lostLineBreak = new RegExp(String.raw`(?<=[\w\])])(?=${capnslogPrefix})`);

export class LineParser implements LossSink {
  readonly file: FilePath;
  readonly partialLines = new PartialLines("that could be read only in part");
  readonly bareLines = new PartialLines("without fields");
  readonly cutLines: CutLine[] = [];
  readonly warnings: string[] = [];
  readonly #records: RecordBuffer;
  readonly #problems = new Map<string, LoggedProblem>();
  readonly #counts = { raft: 0, unknownCount: 0 };
  #firstUnknownLine: number | null = null;
  /** The member that the latest heading names, such as `==> etcd-1.log <==`. */
  #heading: string | null = null;
  /** The latest term that each member has logged as its own. */
  readonly #terms = new Map<MemberId | null, number>();
  /** The number of the latest line, and how many entries preceded that in its row. */
  #latest = { line: 0, entry: 0 };
  #showsEtcd = false;
  #hasInfoLevel = false;

  constructor(file: FilePath, records: RecordBuffer) {
    this.file = file;
    this.#records = records;
  }

  add(line: Line): void {
    // A line that has lost its line break may have lost more, like the last one of a file.
    const texts = capnslogLine.test(line.text) ? line.text.split(lostLineBreak) : [line.text];
    for (const [i, text] of texts.entries())
      this.#addLine({ ...line, text, end: i < texts.length - 1 ? "endOfFile" : line.end });
  }

  #addLine({ text, number: line, end }: Line): void {
    this.#latest = { line, entry: line === this.#latest.line ? this.#latest.entry + 1 : 0 };
    if (isUnfinishedEntry(text)) {
      this.addCutLine({ text, number: line });
      return;
    }
    const messages = extractLogMessages(text);
    if (end === "endOfFile" && this.#hasCutTerm(text, messages)) {
      this.addCutLine({ text, number: line });
      return;
    }

    this.#showsEtcd ||= showsEtcd(text, messages);
    this.#hasInfoLevel ||= isAtInfoLevel(text);
    this.#addMessages(messages, text, line);
    if (messages.every(({ kind }) => kind === "warning"))
      this.#heading = parseHeading(text) ?? this.#heading;
  }

  addCutLine({ text, number }: Fragment): void {
    this.#showsEtcd ||= hasEtcdSource(text);
    this.#hasInfoLevel ||= isAtInfoLevel(text);
    const [message = { kind: "partial" }] = classifyFragment(text);
    this.#addMessages([message], text, number);
  }

  addFragment({ text, number }: Fragment): void {
    this.#addMessages(classifyFragment(text), text, number);
  }

  addWarning(warning: string): void {
    if (this.warnings.length < maxWarnings) this.warnings.push(warning);
  }

  finish() {
    const { records, dropped } = this.#records.finish();
    return {
      records,
      showsEtcd: this.#showsEtcd,
      droppedLines: dropped,
      statistics: {
        ...this.#counts,
        hasInfoLevel: this.#hasInfoLevel,
        problems: [...this.#problems.values()],
        firstUnknownLine: this.#firstUnknownLine,
      },
    };
  }

  #hasCutTerm(line: string, [message]: readonly ExtractedLogMessage[]): boolean {
    if (message?.kind !== "raft" || !line.endsWith(message.text)) return false;
    return endsInCutTerm(message, this.#terms.get(loggingMemberIdOf(message.parsed)));
  }

  #addMessages(messages: readonly ExtractedLogMessage[], text: string, line: number): void {
    const { entry } = this.#latest;
    for (const message of messages) {
      const location = entry === 0 ? { file: this.file, line } : { file: this.file, line, entry };
      if (message.kind === "warning") {
        const { threat, text: quote } = message.warning;
        if (threat !== null) this.#addProblem(threat, { kind: "warning", location, text: quote });
      } else if (message.kind === "partial") {
        this.#addPartialLine(text, line);
      } else if (message.kind === "bare") {
        this.bareLines.add(line);
      } else if (message.kind === "unknownRaft") {
        this.#addPartialLine(text, line);
        this.#counts.unknownCount += 1;
        this.#firstUnknownLine ??= line;
      } else {
        this.#addRecords(message, { location, heading: this.#heading });
        this.#addExit(message, location);
      }
    }
  }

  #addPartialLine(text: string, line: number): void {
    this.partialLines.add(line);
    // The file's first and last line may be among them, and do not count.
    if (this.cutLines.length >= maxCutLines + 2) return;
    const { timestamps } = extractTimestamps(text);
    this.cutLines.push({ line, writer: findWriterId(text), timestamps });
  }

  #addRecords(message: RaftMessage | ServerMessage, context: LineContext): void {
    if (message.kind === "raft") {
      const term = readOwnTerm(message.parsed);
      if (term !== undefined) this.#terms.set(loggingMemberIdOf(message.parsed), term);
      this.#counts.raft += 1;
      this.#records.add(createRaftRecord(message, context));
    } else {
      for (const record of createServerRecords(message, context)) this.#records.add(record);
    }
  }

  #addExit(message: RaftMessage | ServerMessage, location: SourceLocation): void {
    const error = readExitError(message);
    if (error === null) return;
    const text = shortenMessage(error);
    // A server that cannot start logs one error again and again, with other numbers in it.
    this.#addProblem(text.replaceAll(/\d+/g, ""), { kind: "exit", location, text });
  }

  #addProblem(key: string, problem: LoggedProblem): void {
    // zap logs a fatal error with its reason, and Go then repeats its beginning as a panic.
    const isKnown = [...this.#problems.keys()].some((known) => known.startsWith(key));
    if (!isKnown && this.#problems.size < maxProblems) this.#problems.set(key, problem);
  }
}

/**
 * A log that was copied while etcd wrote to it can end within a number. Nothing marks that in plain text,
 * but `became leader at term 2` cannot follow the same member's `became candidate at term 21`.
 */
function endsInCutTerm({ text, parsed }: RaftMessage, previousTerm: number | undefined): boolean {
  const term = readOwnTerm(parsed);
  if (term === undefined || previousTerm === undefined || term >= previousTerm) return false;
  const mayBeCut = (whole: number) => String(whole).startsWith(String(term));
  return text.endsWith(` ${term}`) && (mayBeCut(previousTerm) || mayBeCut(previousTerm + 1));
}

/** Tests for a sign that etcd wrote a line, and not another program that logs in the same format. */
function showsEtcd(line: string, messages: readonly ExtractedLogMessage[]): boolean {
  if (messages.some(isEtcdMessage) || hasEtcdSource(line)) return true;
  if (messages.length > 0 && hasEtcdUnit(line)) return true;
  return messages.some(
    (message) => message.kind === "warning" && message.warning.memberId !== null,
  );
}

/** Returns the error with which a process has ended, if a message reports one. */
function readExitError(message: RaftMessage | ServerMessage): string | null {
  if (message.kind === "raft")
    return message.parsed.kind === "commitOutOfRange" ? message.text : null;
  const [event] = message.events;
  if (event?.kind === "panic") return event.message;
  return event?.kind === "exitReport" ? message.text : null;
}

interface LineContext {
  readonly location: SourceLocation;
  readonly heading: string | null;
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

/** Matches the level "info" in JSON, in capnslog's format and in zap's console format. */
const infoLevel = /level\\*"\W{1,6}info|\bI \\?\| |\t(?:info|INFO)\t/;

/** These packages log at the level "info" before `--log-level` applies. */
const earlyPackages = /etcdmain|flags[/:]/;

/** A filter such as `grep error` keeps the few informational lines that mention one, so they do not count. */
const isAtInfoLevel = (line: string): boolean =>
  infoLevel.test(line) && !earlyPackages.test(line) && !/fail|error|warn/i.test(line);
