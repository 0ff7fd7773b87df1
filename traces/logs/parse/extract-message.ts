/**
 * Extracts the server's message from a log line. The message may be inside nested JSON objects, or
 * follow a prefix added by a logger, the journal or a log shipper.
 */

import { attempt } from "es-toolkit";

import { parseRaftLine, type ParsedRaftLine } from "#traces/format/raft-lines.ts";
import type { ServerLogEvent } from "#traces/logs/history/history.ts";
import {
  mayContainEtcdServerEvent,
  parseEtcdServerEvents,
  serverLineMarkers,
} from "./server-lines.ts";
import { parseServerWarning, warningMarkers, type ParsedWarning } from "./server-warnings.ts";
import type { StructuredLogFields } from "./structured-fields.ts";

/** The text prefixes and structured objects that enclose a log message, outermost first. */
export type LogMessageWrappers = readonly (string | StructuredLogFields)[];

/** A log message from etcd. */
export interface ExtractedLogMessage {
  /** The enclosing prefixes and objects, which may contain host names and timestamps. */
  readonly wrappers: LogMessageWrappers;
  /** The message without its wrappers. */
  readonly text: string;
  /** The parsed Raft line, or null if the message is not a recognized etcd Raft line. */
  readonly parsed: ParsedRaftLine | null;
  /** The etcd server events that the message reports. */
  readonly events: readonly ServerLogEvent[];
  /** Any fields that follow the message, such as `channel=system node=1`. */
  readonly suffix: string;
  /** If present, this is a warning. What else its line shows is a separate message. */
  readonly warning?: ParsedWarning;
}

type Messages = readonly ExtractedLogMessage[];

/** Tests whether a message was parsed. An unparsed message is a Raft line in an unknown format. */
export const isRecognizedLogMessage = ({ parsed, events }: ExtractedLogMessage): boolean =>
  parsed !== null || events.length > 0;

/** The maximum depth to which nested JSON values and JSON-encoded strings are searched. */
const maxDepth = 12;

/**
 * Returns the messages in a line, in order. A line that contains several JSON objects can yield
 * several messages.
 */
export function extractLogMessages(line: string): Messages {
  return relevantText.test(line) ? searchText(line, [], 0) : [];
}

/** Returns the messages in the JSON objects of a text or, if those have none, in the text itself. */
function searchText(text: string, wrappers: LogMessageWrappers, depth: number): Messages {
  const results: ExtractedLogMessage[] = [];
  let from = 0;
  let failures = 0;
  for (const { index: offset } of text.matchAll(jsonObjectStart)) {
    if (depth > maxDepth || failures === maxJsonFailures) break;
    if (offset < from) continue;
    const object = parseJsonObjectAt(text, offset);
    if (object === null) {
      // A Ruby or Python literal is not valid JSON, but may contain a JSON object.
      failures += 1;
      continue;
    }
    const prefix = text.slice(from, offset);
    from = object.end;
    let found = searchValue(object.value, [...wrappers, prefix], depth + 1);
    // In zap's console format, the message precedes an object that holds only its fields.
    if (found.length === 0 && prefix !== "")
      found = searchPlainText(prefix, [...wrappers, object.value]);
    for (const message of found) results.push(message);
  }
  if (results.length > 0) return results;
  // The entire line was a JSON object without a known message, so do not search it as plain text.
  if (from === text.length && text.search(jsonObjectStart) === 0) return [];
  const pairs = parseKeyValueLine(text);
  if (pairs !== null) {
    const innerWrappers = [...wrappers, text.slice(0, pairs.offset), pairs.fields];
    // A supervisor such as k0s logs each of etcd's entries as its own message.
    const found =
      pairs.message.startsWith("{") && depth <= maxDepth
        ? searchText(pairs.message, innerWrappers, depth + 1)
        : searchPlainText(pairs.message, innerWrappers);
    if (found.length > 0) return found;
  }
  return searchPlainText(stripBrackets(text), wrappers);
}

/** Removes the brackets that some loggers put around the message, after the level and package. */
const stripBrackets = (text: string): string =>
  text.endsWith("]") ? text.replace(/^(.{0,200}?\[[a-z]+\] [\w/]+: )\[(.*)\]$/, "$1$2") : text;

/** The search for JSON in a line stops after this many parse failures. */
const maxJsonFailures = 4;

/** The keys that usually hold the message. If an object has none, all its values are searched. */
const messageKeys = ["msg", "message", "MESSAGE", "log", "@message", "textPayload"];

function searchValue(value: unknown, wrappers: LogMessageWrappers, depth: number): Messages {
  if (typeof value === "string") {
    const lines = value.trimEnd().split("\n");
    return lines.flatMap((line) => searchText(line, wrappers, depth + 1));
  }
  if (typeof value !== "object" || value === null || depth > maxDepth) return [];
  const fields = value as StructuredLogFields;
  const key = messageKeys.find((name) => typeof fields[name] === "string");
  const children = key === undefined ? Object.values(fields) : [fields[key]];
  const inner = Array.isArray(value) ? wrappers : [...wrappers, fields];
  return children.flatMap((child) => searchValue(child, inner, depth + 1));
}

function searchPlainText(text: string, wrappers: LogMessageWrappers): Messages {
  const raft = findRaftMessage(text, wrappers);
  const message = raft?.parsed != null ? raft : (findServerMessage(text, wrappers) ?? raft);
  return [findWarning(text, wrappers), message].filter((found) => found !== null);
}

/** Returns the object that directly encloses a message, or null if the line is plain text. */
export const findInnermostFields = (wrappers: LogMessageWrappers): StructuredLogFields | null =>
  wrappers.findLast((wrapper) => typeof wrapper !== "string") ?? null;

function findWarning(text: string, wrappers: LogMessageWrappers): ExtractedLogMessage | null {
  const warning = parseServerWarning(text, findInnermostFields(wrappers));
  if (warning === null) return null;
  const before = [...wrappers, warning.prefix];
  const prefixes = before.filter((wrapper) => typeof wrapper === "string").join("");
  if (otherProgramPattern.test(prefixes)) return null;
  return { wrappers: before, text, parsed: null, events: [], suffix: "", warning };
}

/** Searches the text for a message that reports etcd server events. */
function findServerMessage(text: string, wrappers: LogMessageWrappers): ExtractedLogMessage | null {
  const fields = findInnermostFields(wrappers);
  const isFatal = fatalLevel.test(text.slice(0, maxPrefixLength));
  if (fields === null && !isFatal && !mayContainEtcdServerEvent(text)) return null;
  // A structured message has no prefix, except in zap's tab-separated console format.
  const hasNoPrefix = fields !== null && !text.includes("\t");
  for (const offset of hasNoPrefix ? [findCapnslogPrefixEnd(text) ?? 0] : listStartOffsets(text)) {
    const body = text.slice(offset, offset + maxMessageLength).trimEnd();
    const events = parseEtcdServerEvents(body, fields, isFatal);
    if (events.length === 0 || (fields === null && isFromOtherProgram(text, events))) continue;
    const before = [...wrappers, text.slice(0, offset)];
    return { wrappers: before, text: body, parsed: null, events, suffix: "" };
  }
  return null;
}

/** Only this many characters of a server message are parsed, to bound the cost of long lines. */
const maxMessageLength = 4000;

/** The beginnings of the Raft messages that do not begin with a member ID. */
const raftOpenings =
  "found conflict at index |replace the unstable |truncate the unstable |initiating automatic transition |" +
  String.raw`tocommit\(\d|propose conf |A tick missed to fire|log \[committed=`;

/** What follows the member ID and a space in all other Raft messages, except those of raft.node. */
const raftPredicates =
  "became |is starting a |is unpromotable |is already leader|" +
  String.raw`\[(?:logterm|term|commit|quorum|q|firstindex)\b|snapshot (?:failed|succ|abort)|received (?:Msg|vote|msg)|has received \d|` +
  "sen(?:t|ds) Msg|stepped down |no leader at |not forwarding |switched to conf|" +
  String.raw`cannot campaign |ignoring |forgetting |decreased progress|\(leader|A tick missed`;

/** Matches the start of a Raft log message of any version. IDs are hexadecimal and not padded. */
const raftMessageStart = new RegExp(
  String.raw`(?<![\w.\-])(?:raft\.node: [0-9a-f]{1,16} |newRaft [0-9a-f]{1,16} \[|${raftOpenings}|[0-9a-f]{1,16} (?:${raftPredicates}))`,
);

/**
 * Matches text that every line with a known message contains. Most lines of a log have none, and are
 * skipped without parsing their JSON.
 */
const relevantText = new RegExp(
  String.raw`raft\.node: |newRaft |${raftOpenings}|${raftPredicates}|${serverLineMarkers}|${warningMarkers}|C \\?\| |FATAL|PANIC`,
);

/** Finds a Raft message in text, or returns null. */
function findRaftMessage(text: string, outer: LogMessageWrappers): ExtractedLogMessage | null {
  const offset = text.search(raftMessageStart);
  if (offset === -1) return null;
  const wrappers = [...outer, text.slice(0, offset)];
  const remainder = text.slice(offset).trimEnd();
  const parsed = parseRaftLine(remainder);
  if (parsed !== null) return { wrappers, text: remainder, parsed, events: [], suffix: "" };
  const end = remainder.search(suffixStart);
  const body = end === -1 ? remainder : remainder.slice(0, end);
  const suffix = remainder.slice(body.length);
  return { wrappers, text: body, parsed: parseRaftLine(body), events: [], suffix };
}

/** Matches text that follows a Raft message, such as a table border, a quote or extra fields. */
const suffixStart = /\s+[\w.-]+=\S|\s*\\?\||\s*["'`<>;]|\\[nrt]/;

/** Tests whether a generic event, such as a panic, was logged by another program. */
const isFromOtherProgram = (text: string, [event]: readonly ServerLogEvent[]): boolean =>
  event !== undefined &&
  ["panic", "stopping"].includes(event.kind) &&
  otherProgramPattern.test(text) &&
  !etcdSourcePattern.test(text);

/** Matches the prefix that the old logger of etcd prints. */
const etcdSourcePattern = /\d [\d:]{8} etcd\w*: /;

/** Matches the journal prefix of a process other than etcd, or the klog prefix of Kubernetes. */
const otherProgramPattern = new RegExp(
  String.raw`^.{0,200}?(?:\s(?!\S*(?:etcd|k0s|k3s|rke2|podman|docker|conmon))[\w.@-]+\[\d+\]: |` +
    String.raw`\b[IWEF]\d{4} \d\d:\d\d:\d\d\.)`,
);

/** Returns the offset after capnslog's level and package prefix, or null if there is none. */
function findCapnslogPrefixEnd(text: string): number | null {
  const match = text.includes("|") ? /(?:^|\s)[CEWNIDT] \\?\| (?:[\w./-]+: )?/.exec(text) : null;
  return match === null ? null : match.index + match[0].length;
}

/** Matches the levels that end the process, as capnslog and zap's console format print them. */
const fatalLevel = /(?:^|[\d.] )C \| |\t(?:fatal|panic|FATAL|PANIC)\t/;
const maxPrefixLength = 300;

/** Matches a journal prefix, which ends with `program[pid]: `. */
const journalPrefix = /^.{0,200}?[\w)]\[\d+\]: /;
const delimiter = /^\s*|[:|\])>"}Z\d]\s+|\t/g;
const maxStartOffsets = 12;

/** Returns the offsets at which a server message may start, such as after a delimiter. */
function listStartOffsets(text: string): readonly number[] {
  const head = text.slice(0, maxMessageLength);
  const end = findCapnslogPrefixEnd(head);
  if (end !== null) return [end];
  // zap's console format separates the time, the level and the caller from the message with tabs.
  if (fatalLevel.test(head)) return [head.trimEnd().lastIndexOf("\t") + 1];
  const from = journalPrefix.exec(head)?.[0].length ?? 0;
  const delimiters = head.slice(from).matchAll(delimiter);
  return [...delimiters]
    .slice(0, maxStartOffsets)
    .map(({ index, 0: marker }) => from + index + marker.length);
}

/** Matches the start of a JSON object: an opening brace and a quote. */
const jsonObjectStart = /\{\s*"/g;

interface ParsedJsonObject {
  readonly value: StructuredLogFields;
  /** The offset after the closing brace. */
  readonly end: number;
}

/**
 * Parses the JSON object that starts at `offset`. Returns null if it is incomplete or malformed.
 */
function parseJsonObjectAt(text: string, offset: number): ParsedJsonObject | null {
  function parseUpTo(end: number): ParsedJsonObject | null {
    const [, value] = attempt(() => JSON.parse(text.slice(offset, end)) as StructuredLogFields);
    return value === null ? null : { value, end };
  }
  return (
    (text.endsWith("}") && parseUpTo(text.length)) || parseUpTo(findJsonObjectEnd(text, offset))
  );
}

/** Returns the offset after the brace that closes the object at `from`, or `from` if none does. */
function findJsonObjectEnd(text: string, from: number): number {
  let depth = 0;
  let isQuoted = false;
  for (let offset = from; offset < text.length; offset += 1) {
    const character = text[offset];
    if (character === '"') isQuoted = !isQuoted;
    else if (isQuoted) offset += character === "\\" ? 1 : 0;
    else if (character === "{") depth += 1;
    else if (character === "}") {
      depth -= 1;
      if (depth === 0) return offset + 1;
    }
  }
  return from;
}

const keyValuePattern =
  /(?<!\w)([A-Za-z@_][\w.@-]{0,60})"?[=:] ?(?:"((?:[^"\\]|\\.)*)"?|([^\s,\]}"{[][^\s,\]}"]*))/g;
const tidbMessagePattern = /(?<=\] )\["((?:[^"\\]|\\.)*)"\]/;

interface KeyValueLine {
  /** The position of the first pair. */
  readonly offset: number;
  readonly message: string;
  readonly fields: StructuredLogFields;
}

/**
 * Parses the key-value pairs of a logrus, logfmt or TiDB line, or of truncated JSON. Returns null
 * if the line has no message.
 */
function parseKeyValueLine(text: string): KeyValueLine | null {
  if (!["msg", "message", '] ["'].some((marker) => text.includes(marker))) return null;
  const head = text.slice(0, maxKeyValueLength);
  const fields = Object.create(null) as Record<string, unknown>;
  const tidbMessage = tidbMessagePattern.exec(head);
  let offset = tidbMessage?.index ?? head.length;
  for (const { index, 1: name = "", 2: quoted, 3: bare = "" } of head.matchAll(keyValuePattern)) {
    fields[name] = quoted === undefined ? parseBareValue(bare) : unescapeValue(quoted);
    offset = Math.min(offset, index);
  }
  let message = fields["msg"] ?? fields["message"];
  if (tidbMessage !== null) {
    message = unescapeValue(tidbMessage[1]!);
    const prefix = head.slice(0, tidbMessage.index + 1);
    if (/\] \[(?:FATAL|PANIC)\] \[/.test(prefix)) fields["level"] = "fatal";
  }
  return typeof message === "string" ? { offset, message, fields } : null;
}

const maxKeyValueLength = 10_000;

const unescapeValue = (quoted: string): string => quoted.replaceAll(/\\(["\\])/g, "$1");

/** Parses an unquoted value. Long runs of digits remain strings, because they may be member IDs. */
function parseBareValue(bare: string): unknown {
  if (/^\d{1,9}$/.test(bare)) return Number(bare);
  return bare === "true" || bare === "false" ? bare === "true" : bare;
}
