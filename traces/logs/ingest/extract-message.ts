/**
 * Finds etcd's message in a line, wherever it begins: in an object, in a string of an object, or after the
 * prefix of a logger, a shipper, a terminal or a mail program.
 */

import { parseRaftLine } from "../etcd/raft-lines.ts";
import type { ParsedRaftLine } from "../etcd/raft-lines.ts";
import { parseHashicorpLine } from "../hashicorp/lines.ts";
import type { HashicorpLine } from "../hashicorp/lines.ts";
import { parseUnclassifiedError } from "../etcd/unclassified-errors.ts";
import type { ServerEvent } from "../history/history.ts";
import { mayContainServerEvent, parseServerEvents } from "../etcd/server-lines.ts";
import type { StructuredLogFields } from "../record.ts";

/** The surroundings of a message, from outside in: objects, and text before it. */
export type MessageWrappers = readonly (string | StructuredLogFields)[];

/** A message of etcd or of a product that uses hashicorp/raft. */
export interface ExtractedMessage {
  /** The wrappers, which supply names and timestamps. */
  readonly around: MessageWrappers;
  /** The message alone. */
  readonly text: string;
  /** Null unless the message is a recognized Raft line. */
  readonly parsed: ParsedRaftLine | null;
  /** The server's events. Without these and `parsed`, it is a line of raft in an unknown form. */
  readonly events: readonly ServerEvent[];
  /** Fields that some databases add after it: `channel=system node=1`. */
  readonly after: string;
  /** Null for a line of etcd. */
  readonly hashicorp: HashicorpLine | null;
}

/** Tests whether a message was parsed. If not, it is a Raft line in an unknown format. */
export const isRecognizedMessage = ({ parsed, events, hashicorp }: ExtractedMessage): boolean =>
  parsed !== null || events.length > 0 || hashicorp !== null;
/** Excludes unclassified errors, which may be the first half of a wrapped line. */
export const isClassifiedMessage = (message: ExtractedMessage): boolean =>
  isRecognizedMessage(message) && message.events[0]?.kind !== "unclassifiedError";

/** The maximum nesting of objects within strings. */
const depthMax = 12;

/** Returns the messages of a line, in order: several if objects stand side by side. */
export function extractMessages(line: string): readonly ExtractedMessage[] {
  const found: ExtractedMessage[] = [];
  searchText(line, [], found, 0);
  return found;
}

/** Like the other searches, returns whether it found anything. */
function searchText(
  text: string,
  around: MessageWrappers,
  found: ExtractedMessage[],
  depth: number,
): boolean {
  const count = found.length;
  let from = 0;
  let at = depth > depthMax ? -1 : findJsonObjectStart(text, 0);
  for (
    let failed = 0;
    at !== -1 && failed < failedMax;
    at = findJsonObjectStart(text, Math.max(from, at + 1))
  ) {
    const object = parseJsonObjectAt(text, at);
    if (object === null) {
      // Objects of Ruby and Python are not JSON, but may contain some.
      failed += 1;
      continue;
    }
    const words = text.slice(from, at);
    from = object.end;
    if (searchValue(object.value, [...around, words], found, depth + 1)) continue;
    // An object without a message: zap's console format puts the message before it.
    if (words !== "") searchWords(words, [...around, object.value], found);
  }
  if (found.length > count) return true;
  // The entire line was an unrelated object.
  if (from === text.length && findJsonObjectStart(text, 0) === 0) return false;
  const pairs = parseKeyValueLine(text);
  if (pairs !== null) {
    const within = [...around, text.slice(0, pairs.at), pairs.fields];
    if (searchWords(pairs.message, within, found)) return true;
  }
  return searchWords(withoutBrackets(text), around, found);
}

/** Some loggers put the message in brackets, after its level and package. */
const withoutBrackets = (text: string): string =>
  text.endsWith("]") ? text.replace(/^(.{0,200}?\[[a-z]+\] [\w/]+: )\[(.*)\]$/, "$1$2") : text;

/** How many incomplete objects are tried. */
const failedMax = 4;

/** The keys under which objects have a message; elsewhere it is found by its words. */
const messageKeys = ["msg", "message", "MESSAGE", "log", "@message", "textPayload"];

function searchValue(
  value: unknown,
  around: MessageWrappers,
  found: ExtractedMessage[],
  depth: number,
): boolean {
  if (typeof value === "string") {
    if (!value.includes("\n")) return searchText(value.trimEnd(), around, found, depth + 1);
    const lines = value.trimEnd().split("\n");
    return lines.map((line) => searchText(line, around, found, depth + 1)).includes(true);
  }
  if (typeof value !== "object" || value === null || depth > depthMax) return false;
  const search = (each: unknown, within: MessageWrappers): boolean =>
    searchValue(each, within, found, depth + 1);
  if (Array.isArray(value)) return value.map((each) => search(each, around)).includes(true);
  const fields = value as StructuredLogFields;
  const within = [...around, fields];
  const key = messageKeys.find((name) => typeof fields[name] === "string");
  if (key !== undefined) return search(fields[key], within);
  return Object.values(fields)
    .map((each) => search(each, within))
    .includes(true);
}

function searchWords(text: string, around: MessageWrappers, found: ExtractedMessage[]): boolean {
  const fields =
    around.findLast((one): one is StructuredLogFields => typeof one !== "string") ?? null;
  const own = parseHashicorpLine(text, fields);
  const raft = findRaftMessage(text);
  if (own !== null && raft === null) {
    const words = { text: own.text, parsed: null, events: [], after: "", hashicorp: own.line };
    found.push({ ...words, around: [...around, text.slice(0, own.at)] });
    return true;
  }
  const raftMessage = (): boolean => {
    if (raft === null) return false;
    const { prefix, ...words } = raft;
    found.push({ ...words, around: [...around, prefix], events: [], hashicorp: null });
    return true;
  };
  if (raft?.parsed != null) return raftMessage();
  return (
    extractServerEvents(text, around, fields, found) ||
    raftMessage() ||
    complaining(text, around, fields, found)
  );
}

/** Extracts the server events of a message. */
function extractServerEvents(
  text: string,
  around: MessageWrappers,
  fields: StructuredLogFields | null,
  found: ExtractedMessage[],
): boolean {
  const isFatal = fields === null && text.includes("C |") && fatal.test(text);
  if (fields === null && !isFatal && !mayContainServerEvent(text)) return false;
  // An object's message begins with its first word; in zap's console format there is more before it.
  const isWhole = fields !== null && !text.includes("\t");
  let vague: ExtractedMessage | null = null;
  for (const at of isWhole ? [findCapnslogPrefixEnd(text) ?? 0] : beginnings(text)) {
    const words = text.slice(at, at + wordsMax).trimEnd();
    const events = parseServerEvents(words, fields, isFatal);
    if (events.length === 0 || (fields === null && isForeign(text, events))) continue;
    const before = [...around, text.slice(0, at)];
    const message = {
      around: before,
      text: words,
      parsed: null,
      events,
      after: "",
      hashicorp: null,
    };
    if (isVague(message)) vague ??= message;
    else {
      found.push(message);
      return true;
    }
  }
  if (vague === null) return false;
  found.push(vague);
  return true;
}

function complaining(
  text: string,
  around: MessageWrappers,
  fields: StructuredLogFields | null,
  found: ExtractedMessage[],
): boolean {
  const unclassifiedError = parseUnclassifiedError(text, fields);
  if (unclassifiedError === null) return false;
  const { at, message } = unclassifiedError;
  const events = [{ kind: "unclassifiedError", message }] as const;
  const words = { text: text.slice(at), parsed: null, events, after: "", hashicorp: null };
  found.push({ ...words, around: [...around, text.slice(0, at)] });
  return true;
}

/** Tests for an error matched only by keywords. Another start position may match more precisely. */
const isVague = ({ text, events: [event] }: ExtractedMessage): boolean =>
  event?.kind === "failure" && event.member === null && event.why === text;

/** Server messages are shorter than this. Longer lines are skipped for speed. */
const wordsMax = 4000;

/** How raft's lines begin, in any version; an id is hexadecimal and not padded. */
const raftWords = new RegExp(
  String.raw`(?<![\w.\-])(?:raft\.node: [0-9a-f]{1,16} |newRaft [0-9a-f]{1,16} \[|` +
    String.raw`found conflict at index |replace the unstable |truncate the unstable |tocommit\(\d|` +
    String.raw`initiating automatic transition |propose conf |A tick missed to fire|log \[committed=|` +
    String.raw`[0-9a-f]{1,16} (?:became |is starting a |is unpromotable |is already leader|` +
    String.raw`\[(?:logterm|term|commit|quorum|q|firstindex)\b|snapshot (?:failed|succ|abort)|received (?:Msg|vote|msg)|has received \d|` +
    "sen(?:t|ds) Msg|stepped down |no leader at |not forwarding |switched to conf|" +
    String.raw`cannot campaign |ignoring |forgetting |decreased progress|\(leader|A tick missed))`,
);

type RaftFound = Pick<ExtractedMessage, "text" | "parsed" | "after"> & { readonly prefix: string };

/** Finds a Raft message in text, or returns null. */
function findRaftMessage(text: string): RaftFound | null {
  const at = text.search(raftWords);
  if (at === -1) return null;
  const prefix = text.slice(0, at);
  const whole = text.slice(at).trimEnd();
  const parsed = parseRaftLine(whole);
  if (parsed !== null) return { prefix, text: whole, parsed, after: "" };
  const end = whole.search(trailer);
  const words = end === -1 ? whole : whole.slice(0, end);
  return { prefix, text: words, parsed: parseRaftLine(words), after: whole.slice(words.length) };
}

/** What tables, quotes and some databases add after a message; raft's messages contain none of it. */
const trailer = /\s+[\w.-]+=\S|\s*\\?\||\s*["'`<>;]|\\[nrt]/;

/** Other programs on the same host also run out of space, panic and stop, in the same words. */
const isForeign = (text: string, [event]: readonly ServerEvent[]): boolean =>
  event !== undefined &&
  ["failure", "panic", "stopping"].includes(event.kind) &&
  foreignProgram.test(text) &&
  !ownWords.test(text);

/** Matches etcd's systemd unit, container or old logger. */
const ownWords = /(?:etcd|k3s|rke2)\S*\.service\b|"etcd\\*" with CrashLoop|\d [\d:]{8} etcd\w*: /;

/** A process with another name in the journal, or Kubernetes' own logger. */
const foreignProgram = new RegExp(
  String.raw`^.{0,200}?(?:\s(?!\S*(?:etcd|k3s|rke2|podman|docker|conmon))[\w.@-]+\[\d+\]: |` +
    String.raw`\b[IWEF]\d{4} \d\d:\d\d:\d\d\.)`,
);

/** capnslog's level and package: the message begins right after them. */
export function findCapnslogPrefixEnd(text: string): number | null {
  const found = text.includes("|") ? /(?:^|\s)[CEWNIDT] \\?\| (?:[\w./-]+: )?/.exec(text) : null;
  return found === null ? null : found.index + found[0].length;
}

/** capnslog's level of `Fatal` and `Panic`. */
const fatal = /(?:^|[\d.] )C \| /;

/** What the journal puts before a message. */
const journal = /^.{0,200}?[\w)]\[\d+\]: /;
const gap = /^\s*|[:|\])>"}Z\d]\s+|\t/g;
const gapsMax = 12;

/** The server's message may begin after a mark and a space. */
function beginnings(text: string): readonly number[] {
  const head = text.slice(0, wordsMax);
  const end = findCapnslogPrefixEnd(head);
  if (end !== null) return [end];
  const from = journal.exec(head)?.[0].length ?? 0;
  const gaps = head.slice(from).matchAll(gap);
  return [...gaps].slice(0, gapsMax).map(({ index, 0: mark }) => from + index + mark.length);
}

/** Matches a brace and a quote in any supported escaping. */
const opening = /\{\s*(?:\\*"|&quot;|&#34;|“)/g;

/** Returns the position of the next JSON object, or -1. */
function findJsonObjectStart(text: string, from: number): number {
  if (!text.includes("{", from)) return -1;
  opening.lastIndex = from;
  return opening.exec(text)?.index ?? -1;
}

interface Found {
  readonly value: StructuredLogFields;
  /** The position after the object. */
  readonly end: number;
}

/** Parses the object at a position. Returns null if it is incomplete. */
function parseJsonObjectAt(text: string, at: number): Found | null {
  const spelled = /^\{\s*(\\+"|""|&quot;|&#34;|“)/.exec(text.slice(at, at + 40))?.[1];
  if (spelled !== undefined) {
    const value = parseJsonObjectAt(unescapeQuotes(text.slice(at), spelled), 0)?.value;
    return value === undefined ? null : { value, end: text.length };
  }
  const whole = text.endsWith("}") ? parseJsonObject(text.slice(at)) : null;
  if (whole !== null) return { value: whole, end: text.length };
  const end = scanToClosingBrace({ depth: 0, isQuoted: false, isEscaped: false }, text, at);
  const value = end === -1 ? null : parseJsonObject(text.slice(at, end));
  return value === null ? null : { value, end };
}

/** Removes one level of quote escaping. */
function unescapeQuotes(text: string, spelled: string): string {
  switch (spelled) {
    case '""':
      return text.replaceAll('""', '"');
    case "“":
      return text.replaceAll(/[“”]/g, '"');
    case "&quot;":
    case "&#34;":
      return text.replaceAll(/&quot;|&#34;/g, '"').replaceAll("&amp;", "&");
    default:
      return text.replaceAll(/\\(.)/g, "$1");
  }
}

function parseJsonObject(text: string): StructuredLogFields | null {
  try {
    return JSON.parse(text) as StructuredLogFields;
  } catch {
    return null;
  }
}

/** How far the braces of an object have been read; it may continue in the next line. */
export interface BraceScanState {
  depth: number;
  isQuoted: boolean;
  isEscaped: boolean;
}

/** Returns the position after the closing brace, or -1 if the object continues. */
export function scanToClosingBrace(state: BraceScanState, text: string, from: number): number {
  for (let at = from; at < text.length; at += 1) {
    const letter = text.charCodeAt(at);
    if (state.isEscaped) state.isEscaped = false;
    else if (letter === 0x5c) state.isEscaped = state.isQuoted;
    else if (letter === 0x22) state.isQuoted = !state.isQuoted;
    else if (state.isQuoted) continue;
    else if (letter === 0x7b) state.depth += 1;
    else if (letter === 0x7d) {
      state.depth -= 1;
      if (state.depth === 0) return at + 1;
    }
  }
  return -1;
}

const pairs =
  /(?<!\w)([A-Za-z@_][\w.@-]{0,60})"?[=:] ?(?:"((?:[^"\\]|\\.)*)"?|([^\s,\]}"{[][^\s,\]}"]*))/g;
const bracketed = /(?<=\] )\["((?:[^"\\]|\\.)*)"\]/;

export interface KeyValueLine {
  /** The position of the first pair. */
  readonly at: number;
  readonly message: string;
  readonly fields: StructuredLogFields;
}

/**
 * Parses key-value pairs of logrus, logfmt, TiDB or truncated JSON. Returns null without a message.
 */
function parseKeyValueLine(text: string): KeyValueLine | null {
  if (!["msg", "message", '] ["'].some((mark) => text.includes(mark))) return null;
  const short = text.slice(0, pairsTextMax);
  const fields = Object.create(null) as Record<string, unknown>;
  const own = bracketed.exec(short);
  let at = own?.index ?? short.length;
  for (const { index, 1: name = "", 2: quoted, 3: bare = "" } of short.matchAll(pairs)) {
    fields[name] = quoted === undefined ? valueOf(bare) : plain(quoted);
    at = Math.min(at, index);
  }
  const message = own?.[1] === undefined ? (fields["msg"] ?? fields["message"]) : plain(own[1]);
  return typeof message === "string" ? { at, message, fields } : null;
}

const pairsTextMax = 10_000;

const plain = (quoted: string): string => quoted.replaceAll(/\\(["\\])/g, "$1");

/** Ids may consist of digits only, and stay text. */
const valueOf = (bare: string): unknown =>
  /^\d{1,9}$/.test(bare) ? Number(bare) : bare === "true" ? true : bare === "false" ? false : bare;
