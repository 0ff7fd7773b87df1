/**
 * Finds etcd's message in a line, however it was wrapped. Each tool that a line passes through adds a
 * *wrapper*: a prefix of text, or an object with fields. This line has a prefix and an object:
 *
 *     Mar 13 05:51:09 host k3s[77]: {"level":"info","ts":"…","msg":"a1 became leader at term 7"}
 *
 * We do not know every tool, so we unwrap whatever looks like a wrapper until we find etcd's own
 * words. The wrappers are kept, because they tell when and where the line was logged (see origin.ts).
 */

import { isPlainObject, omit, uniqBy } from "es-toolkit";

import { parseRaftLine, type ParsedRaftLine } from "#traces/format/raft-lines.ts";
import { toPlainText } from "#traces/files/rows.ts";
import type { ServerLogEvent } from "#checker/analysis/logs/history/history.ts";
import { beginsLikeJsonObject, listJsonObjects, parseKeyValueLine } from "./embedded-fields.ts";
import {
  mayContainEtcdServerEvent,
  parseEtcdServerEvents,
  reportsLostPeer,
  serverLineMarkers,
} from "./server-lines.ts";
import { parseServerWarning, warningMarkers, type WarningContent } from "./server-warnings.ts";
import type { StructuredLogFields } from "./structured-fields.ts";

/** The text prefixes and structured objects that enclose a log message, outermost first. */
export type LogMessageWrappers = readonly (string | StructuredLogFields)[];

export interface RaftMessage {
  readonly kind: "raft";
  readonly wrappers: LogMessageWrappers;
  readonly text: string;
  readonly parsed: ParsedRaftLine;
  /** Whatever follows the message, such as `channel=system node=1`. */
  readonly suffix: string;
}

/** A message that begins like one of Raft's but matches no template, usually because it was cut. */
interface UnknownRaftMessage {
  readonly kind: "unknownRaft";
}

/** A message of the server that is cut, or is "bare": whole, but without the fields that say what it is about. */
type PartialMessage = { readonly kind: "partial" } | { readonly kind: "bare" };

export interface ServerMessage {
  readonly kind: "server";
  readonly wrappers: LogMessageWrappers;
  readonly text: string;
  /** At least one event. */
  readonly events: readonly ServerLogEvent[];
}

/** If a warning also reports an event, its line yields a second message for that. */
export interface WarningMessage {
  readonly kind: "warning";
  readonly wrappers: LogMessageWrappers;
  readonly warning: WarningContent;
}

export type ExtractedLogMessage =
  RaftMessage | UnknownRaftMessage | PartialMessage | ServerMessage | WarningMessage;

type Messages = readonly ExtractedLogMessage[];

/** Returns the messages in a line, in order. There can be several, as when a line break was lost. */
export function extractLogMessages(line: string): Messages {
  // The messages are kept, and without the copy each would keep a whole chunk of its file in memory.
  return relevantText.test(line) ? searchText(structuredClone(line), [], 0) : [];
}

/** Classifies a text that is known to be incomplete. Returns nothing if it has none of etcd's words. */
export function classifyFragment(text: string): Messages {
  if (raftMessageStart.test(text)) return [{ kind: "unknownRaft" }];
  return mayContainEtcdServerEvent(text) || zapEntryStart.test(text) ? [{ kind: "partial" }] : [];
}

/** Returns the ID with which the Raft message in an incomplete text begins, or null. */
export const findWriterId = (text: string): string | null =>
  raftMessageStart.exec(text)?.[0].match(/\b[0-9a-f]+(?= )/)?.[0] ?? null;

const zapEntryStart = /\{\\*"level\\*":\\*"\w+\\*",\\*"ts/;

/** Tests whether a line begins an entry of etcd's JSON logger, but does not finish it. */
export const isUnfinishedEntry = (line: string): boolean =>
  !line.includes("}") && zapEntryStart.test(line);

/** Returns the object that directly encloses a message, or null if the line is plain text. */
export const findInnermostFields = (wrappers: LogMessageWrappers): StructuredLogFields | null =>
  wrappers.findLast((wrapper) => typeof wrapper !== "string") ?? null;

// Unwrapping

/** The maximum depth to which nested JSON values and JSON-encoded strings are searched. */
const maxDepth = 12;

/**
 * Tries the most structured reading of a text first. A plainer reading would often find the message
 * too, but without its fields, such as the peer that it is about.
 */
function searchText(text: string, wrappers: LogMessageWrappers, depth: number): Messages {
  const objects = depth > maxDepth ? [] : listJsonObjects(text);
  const inJson = objects.flatMap(({ fields, start }, i) => {
    const prefix = text.slice(objects[i - 1]?.end ?? 0, start);
    const found = searchValue(fields, [...wrappers, prefix], depth + 1);
    if (found.length > 0 || prefix === "") return found;
    // In zap's console format, the message precedes an object that holds only its fields.
    return searchPlainText(prefix, [...wrappers, fields]);
  });

  const gaps = [0, ...objects.map(({ end }) => end)].map((from, i) =>
    text.slice(from, objects[i]?.start),
  );
  const broken = gaps.filter((gap) => jsonRemains.test(gap));
  if (broken.length > 0) return [...inJson, ...classifyFragment(broken.join(" "))];

  const isAllJson = objects.at(-1)?.end === text.length && beginsLikeJsonObject(text);
  if (inJson.length > 0 || isAllJson) return inJson;

  if (incompleteMessage.test(text)) return classifyFragment(text);

  const inPairs = searchKeyValueLine(text, wrappers, depth);
  return inPairs.length > 0 ? inPairs : searchPlainText(stripBrackets(text), wrappers);
}

/** Matches a message in logfmt that lost its end, or one in YAML, whose fields are on other lines. */
const incompleteMessage = /\b(?:msg|message)="[^"]*$|^\s{0,40}(?:msg|message|textPayload): /;

/**
 * Matches what is left of an entry in JSON that lost its beginning or its end, or of zap's fields. Its quotes
 * are doubled if it is in a table that was not recognized.
 */
const jsonRemains = /"(?:msg|message|MESSAGE|log|level)"+\s*:\s*"|\t\{"|[\w\]).]"\}\]?$/;

/**
 * The keys that usually hold the message. A log store's copy of the whole line comes first, since it may have
 * extracted `msg` without the other fields. If an object has no text under these, its other values are searched.
 */
const messageKeys = [
  ...["_source", "_raw", "Line", "line"],
  ...["msg", "message", "MESSAGE", "log", "@message", "textPayload"],
];

/** Elasticsearch repeats parts of a message there, with markup in them. */
const keyOfExcerpts = "highlight";

function searchValue(value: unknown, wrappers: LogMessageWrappers, depth: number): Messages {
  if (typeof value === "string") {
    const lines = toPlainText(value).trimEnd().split("\n");
    return lines.flatMap((line) => searchText(line, wrappers, depth + 1));
  }
  if (typeof value !== "object" || value === null || depth > maxDepth) return [];

  if (Array.isArray(value))
    return value.flatMap((child) => searchValue(child, wrappers, depth + 1));

  const fields = value as StructuredLogFields;
  const inner = [...wrappers, fields];
  const keys = messageKeys.filter((key) => key in fields);
  for (const key of keys) {
    const found = searchValue(fields[key], [...inner, ...listDetachedFields(fields)], depth + 1);
    if (found.length > 0) return found;
  }
  if (keys.some((key) => typeof fields[key] === "string")) return [];

  // An export can have one message under several keys.
  const others = Object.values(omit(fields, [...keys, keyOfExcerpts]));
  const found = others.map((child) => searchValue(child, inner, depth + 1));
  return uniqBy(found, (messages) => messages.map(identifyMessage).join()).flat();
}

/** Datadog takes `msg` out of etcd's entry, and keeps the rest beside it, under `attributes`. */
const listDetachedFields = ({ attributes }: StructuredLogFields): StructuredLogFields[] =>
  isPlainObject(attributes) && "caller" in attributes ? [attributes] : [];

const identifyMessage = (message: ExtractedLogMessage): string =>
  "text" in message ? message.text : message.kind;

function searchKeyValueLine(text: string, wrappers: LogMessageWrappers, depth: number): Messages {
  const line = parseKeyValueLine(text);
  if (line === null) return [];

  const inner = [...wrappers, text.slice(0, line.offset), line.fields];
  // A supervisor such as k0s logs each of etcd's JSON entries as a message of its own.
  if (line.message.startsWith("{") && depth <= maxDepth)
    return searchText(line.message, inner, depth + 1);
  return searchPlainText(line.message, inner);
}

/** Some loggers put the message in brackets, as in `[info] raft: [a1 became leader at term 7]`. */
const stripBrackets = (text: string): string =>
  text.endsWith("]") ? text.replace(/^(.{0,200}?\[[a-z]+\] [\w/]+: )\[(.*)\]$/, "$1$2") : text;

function searchPlainText(text: string, wrappers: LogMessageWrappers): Messages {
  // A server's line can look like an unknown one of Raft, as in "peer 9c64fba479c5e94 became active".
  const raft = findRaftMessage(text, wrappers);
  const message = raft?.kind === "raft" ? raft : (findServerMessage(text, wrappers) ?? raft);
  return [findWarning(text, wrappers), message].filter((found) => found !== null);
}

// Raft's messages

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
 * Matches what may follow a Raft message: a field, a table's border or tab, a quote, or an escaped newline.
 * A `>` at the very end is where a pager has cut the line.
 */
const suffixStart = /\s+[\w.-]+=\S|\s*\\?\||\t|\s*["'`<;]|\s*>(?!$)|\\[nrt]/;

function findRaftMessage(
  line: string,
  outer: LogMessageWrappers,
): RaftMessage | UnknownRaftMessage | null {
  const offset = line.search(raftMessageStart);
  if (offset === -1) return null;
  const wrappers = [...outer, line.slice(0, offset)];

  // Some messages contain what looks like a suffix, such as `voters=(…)`, so the whole is tried first.
  const rest = line.slice(offset).trimEnd();
  const whole = parseRaftLine(rest);
  if (whole !== null) return { kind: "raft", wrappers, text: rest, parsed: whole, suffix: "" };

  const end = rest.search(suffixStart);
  const text = end === -1 ? rest : rest.slice(0, end);
  const parsed = parseRaftLine(text);
  if (parsed === null) return otherProgramPrefix.test(line) ? null : { kind: "unknownRaft" };
  return { kind: "raft", wrappers, text, parsed, suffix: rest.slice(text.length) };
}

// The server's messages

/** Matches the levels that end the process, as capnslog and zap's console format print them. */
const fatalLevel = /(?:^|[\d.] )C \| |\t(?:fatal|panic|FATAL|PANIC)\t/;
const maxPrefixLength = 300;

/** Only this many characters of a server message are parsed, to bound the cost of long lines. */
const maxMessageLength = 4000;

function findServerMessage(
  line: string,
  outer: LogMessageWrappers,
): ServerMessage | PartialMessage | null {
  const fields = findInnermostFields(outer);
  const isFatal = fatalLevel.test(line.slice(0, maxPrefixLength));
  if (fields === null && !isFatal && !mayContainEtcdServerEvent(line)) return null;

  // A field's value has at most capnslog's prefix. Only zap's console format has both tabs and fields.
  const isFieldValue = fields !== null && !line.includes("\t");
  const offsets = isFieldValue ? [findCapnslogPrefixEnd(line) ?? 0] : listStartOffsets(line);
  for (const offset of offsets) {
    const text = line.slice(offset, offset + maxMessageLength).trimEnd();
    const events = parseEtcdServerEvents(text, fields, isFatal);
    const [event] = events;
    if (event === undefined && reportsLostPeer(text)) return { kind: "bare" };
    if (event === undefined || (fields === null && isExitOfOtherProgram(line, event))) continue;
    return { kind: "server", wrappers: [...outer, line.slice(0, offset)], text, events };
  }
  return null;
}

/** Matches the journal's prefix, as in `Mar 13 05:51:09 host etcd[846]: `. */
const journalPrefix = /^.{0,200}?[\w)]\[\d+\]: /;

/** Matches how a prefix may end, as in `INFO: `, `etcd_1 | `, `[m1] `, `>> ` or `05:51:09Z `. */
const prefixEnd = /^\s*|[:|\])>"}Z\d]\s+|\t/g;
const maxStartOffsets = 12;

/** Returns the offsets at which a server's message may start. A known format leaves only one. */
function listStartOffsets(line: string): readonly number[] {
  const head = line.slice(0, maxMessageLength);
  const capnslogEnd = findCapnslogPrefixEnd(head);
  if (capnslogEnd !== null) return [capnslogEnd];
  // zap's console format separates the time, the level and the caller from the message with tabs.
  if (fatalLevel.test(head)) return [head.trimEnd().lastIndexOf("\t") + 1];

  const from = journalPrefix.exec(head)?.[0].length ?? 0;
  return [...head.slice(from).matchAll(prefixEnd)]
    .slice(0, maxStartOffsets)
    .map(({ index, 0: marker }) => from + index + marker.length);
}

/** Returns the offset after capnslog's level and package, as in `I | rafthttp: `, or null. */
function findCapnslogPrefixEnd(line: string): number | null {
  const match = line.includes("|") ? /(?:^|\s)[CEWNIDT] \\?\| (?:[\w./-]+: )?/.exec(line) : null;
  return match === null ? null : match.index + match[0].length;
}

/** Matches the journal's ` kubelet[12]: ` unless it runs etcd, or Kubernetes's `E0313 05:51:10.`. */
const otherProgramPrefix = new RegExp(
  String.raw`^.{0,200}?(?:\s(?!\S*(?:etcd|k0s|k3s|rke2|podman|docker|conmon))[\w.@-]+\[\d+\]: |` +
    String.raw`\b[IWEF]\d{4} \d\d:\d\d:\d\d\.)`,
);

/** Matches the prefix of etcd's oldest logger, as in `2015/08/18 14:10:08 etcdmain: `. */
const oldEtcdPrefix = /\d [\d:]{8} etcd\w*: /;

/** Any Go program can panic or shut down in the same words as etcd. */
const isExitOfOtherProgram = (line: string, { kind }: ServerLogEvent): boolean =>
  (kind === "panic" || kind === "stopping") &&
  otherProgramPrefix.test(line) &&
  !oldEtcdPrefix.test(line);

function findWarning(line: string, outer: LogMessageWrappers): WarningMessage | null {
  const found = parseServerWarning(line, findInnermostFields(outer));
  if (found === null) return null;

  const wrappers = [...outer, found.prefix];
  const prefixes = wrappers.filter((wrapper) => typeof wrapper === "string").join("");
  if (otherProgramPrefix.test(prefixes)) return null;
  return { kind: "warning", wrappers, warning: found.content };
}

/**
 * Matches some text of every line that the searches above can find. Most lines of a log have none, and
 * are skipped without parsing their JSON. It is built from the patterns that those searches use.
 */
const relevantText = new RegExp(
  [
    String.raw`raft\.node: |newRaft |${raftOpenings}|${raftPredicates}`,
    serverLineMarkers,
    warningMarkers,
    String.raw`C \\?\| |FATAL|PANIC`,
  ].join("|"),
);
