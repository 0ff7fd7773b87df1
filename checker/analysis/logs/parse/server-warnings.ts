/**
 * Recognizes etcd's warnings and errors, and among them the serious ones. These three lines
 * are the same warning, from capnslog, from zap's console format, and from zap's JSON:
 *
 *     2026-03-13 05:51:09.123456 W | wal: sync duration of 1.2s, expected less than 1s
 *     2026-03-13T05:51:09.123Z  warn  wal/wal.go:805  slow fdatasync  {"took": "1.2s"}
 *     {"level":"warn","caller":"wal/wal.go:805","msg":"slow fdatasync","took":"1.2s"}
 *
 * Alarms and failed connections are recognized by their text too, because the journal keeps the level
 * apart from the line, and because etcd logs some failures as information.
 */

import { appendError, parseLocalMemberId } from "./server-lines.ts";
import { logFieldAsText, type StructuredLogFields } from "./structured-fields.ts";

/** Matches the beginning of each message about an alarm, also as k3s words it, or a failed connection. */
const knownStart = new RegExp(
  [
    "failed to apply request|alarm (?:\\w+ )?raised|/health error due",
    "Alarms? on etcd|Errors present on etcd",
    "health check for peer|prober detected unhealthy|failed to reach the peer",
    "failed to (?:dial|read|write|send) [0-9a-f]{1,16} on",
    "request (?:sent|received) was ignored|request cluster ID mismatch|rejected connection",
  ].join("|"),
);

/** The source of a regular expression that finds a part of every warning and error. */
export const warningMarkers = [
  String.raw`level\W{1,6}(?:warn|error)`,
  String.raw`[WE] \\?\| `,
  String.raw`\t(?:warn|error|WARN|ERROR)\t`,
  knownStart.source,
].join("|");

/** What a warning says, apart from where and when it was logged. */
export interface WarningContent {
  readonly text: string;
  /** The words that show a threat to the data or the service, such as "NOSPACE", or null. */
  readonly threat: string | null;
  /** The ID of the member that wrote the line, if it states it. */
  readonly memberId: string | null;
}

export interface ParsedWarning {
  /** What precedes the message, which may hold a time and a host. */
  readonly prefix: string;
  readonly content: WarningContent;
}

/**
 * Parses a warning or error of an etcd server. Returns null for any other line, including those of
 * etcd's client library, which many programs embed.
 *
 * @param line - A line of text, or the message of a structured line.
 * @param fields - The fields of a structured line.
 */
export function parseServerWarning(
  line: string,
  fields: StructuredLogFields | null,
): ParsedWarning | null {
  const prefix = findPrefixByLevel(line, fields) ?? findPrefixByText(line, fields);
  if (prefix === null || isFromClientLibrary(fields)) return null;

  return {
    // The path of zap's caller would be taken for the name of a host.
    prefix: prefix.replace(/\S+\t$/, ""),
    content: parseContent(line.slice(prefix.length), fields),
  };
}

/** Matches what precedes a warning in capnslog's format and in zap's console format. */
const textPrefix =
  /^.{0,300}?(?:(?<![^\s])[WE] \\?\| [\w./-]+: |\t(?:warn|error|WARN|ERROR)\t(?:\S+\t)*?\S+\.go:\d+\t)/;

/** Returns what precedes the message if the line's level is "warning" or "error", and otherwise null. */
function findPrefixByLevel(line: string, fields: StructuredLogFields | null): string | null {
  const { level, caller, msg } = fields ?? {};
  const isZapMessage = typeof caller === "string" && typeof msg === "string" && msg.includes(line);
  if (isZapMessage && (level === "warn" || level === "error")) return "";
  return textPrefix.exec(line)?.[0] ?? null;
}

/** Returns what precedes the message if it is a known one and reports a threat, and otherwise null. */
function findPrefixByText(line: string, fields: StructuredLogFields | null): string | null {
  const offset = line.search(knownStart);
  if (offset === -1 || parseContent(line.slice(offset), fields).threat === null) return null;
  return line.slice(0, offset);
}

function isFromClientLibrary(fields: StructuredLogFields | null): boolean {
  const logger = fields?.["logger"];
  return typeof logger === "string" && logger.includes("client");
}

const maxLength = 300;

function parseContent(message: string, fields: StructuredLogFields | null): WarningContent {
  const alarm = logFieldAsText(fields, "alarm");
  const text = `${appendError(message.trim(), fields)} ${alarm}`.trim();
  return {
    text: shortenMessage(text),
    threat: findThreat(text),
    memberId: parseLocalMemberId(message.slice(0, maxLength).trim(), fields),
  };
}

/** Matches the known threats to the data or the service: of resources, data, disks, and peers. */
const threats = new RegExp(
  [
    "\\bno ?space\\b|space exceeded|exceeded backend quota|too many open files|cannot allocate memory",
    "corrupt(?!ion check)|(?:hash|crc|checksum) mismatch|different hash|data inconsistency",
    "input/output error|read-only file system",
    "cluster ID mismatch|x509: |tls: .{0,80}(?:certificate|does not match any)",
  ].join("|"),
  "i",
);

function findThreat(text: string): string | null {
  // Any port scanner can cause this.
  if (text.includes("didn't provide a certificate")) return null;
  // A warning about a request quotes its keys, which may contain any word, such as "corrupt".
  const withoutKeys = text.replaceAll(/(?:key|range_end):(?:\\*"[^"]*|\S+)/g, "");
  const threat = threats.exec(withoutKeys)?.[0];
  if (threat === undefined) return null;
  // Each threat is quoted once, and a client's bad certificate must not hide a peer's.
  return text.includes("on client endpoint") ? `client: ${threat}` : threat;
}

/** Cuts the middle out of a long message, since Go puts the reason for an error at the end. */
export function shortenMessage(text: string): string {
  if (text.length <= maxLength) return text;
  const headLength = maxLength / 5;
  const tailLength = maxLength - headLength - "…".length;
  return `${text.slice(0, headLength)}…${text.slice(-tailLength)}`;
}
