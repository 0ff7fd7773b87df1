/**
 * Recognizes etcd's warnings and errors, which often name the cause of an outage. These three lines
 * are the same warning, from capnslog, from zap's console format, and from zap's JSON:
 *
 *     2026-03-13 05:51:09.123456 W | wal: sync duration of 1.2s, expected less than 1s
 *     2026-03-13T05:51:09.123Z  warn  wal/wal.go:805  slow fdatasync  {"took": "1.2s"}
 *     {"level":"warn","caller":"wal/wal.go:805","msg":"slow fdatasync","took":"1.2s"}
 *
 * Alarms and failed connections are recognized by their text too, because the journal keeps the level
 * apart from the line, and because etcd logs some failures as information.
 */

import type { ServerWarning } from "#traces/logs/history/history.ts";
import { alarms } from "#traces/logs/history/known-errors.ts";
import { connectionFailureStart, parseConnectionFailure } from "./connection-failures.ts";
import { appendError, parseLocalMemberId } from "./server-lines.ts";
import type { StructuredLogFields } from "./structured-fields.ts";

/** Matches the beginning of each message about an alarm. The last two are worded by k3s. */
const alarmStart =
  /failed to apply request|alarm (?:\w+ )?raised|\/health error due|Alarms? on etcd|Errors present on etcd/;

/** The source of a regular expression that finds a part of every warning and error. */
export const warningMarkers = [
  String.raw`level\W{1,6}(?:warn|error)`,
  String.raw`[WE] \\?\| `,
  String.raw`\t(?:warn|error|WARN|ERROR)\t`,
  connectionFailureStart.source,
  alarmStart.source,
].join("|");

/** What a warning says, apart from where and when it was logged. */
export type WarningContent = Pick<
  ServerWarning,
  "message" | "text" | "severity" | "alarm" | "memberId" | "clusterId" | "failure"
>;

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

  // capnslog's "E" does not count: healthy servers log at it too, as in "forgot to set Type=notify".
  const isLoggedAsError = fields?.["level"] === "error" || /\terror\t/i.test(prefix);
  return {
    // The path of zap's caller would be taken for the name of a host.
    prefix: prefix.replace(/\S+\t$/, ""),
    content: parseContent(line.slice(prefix.length), fields, isLoggedAsError),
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

/** Returns what precedes the message if it reports an alarm or a failed connection, and otherwise null. */
function findPrefixByText(line: string, fields: StructuredLogFields | null): string | null {
  const alarmOffset = line.search(alarmStart);
  if (alarmOffset !== -1 && findAlarm(dropKeys(line)) !== null) return line.slice(0, alarmOffset);

  const offset = line.search(connectionFailureStart);
  const isFailure = offset !== -1 && parseConnectionFailure(line.slice(offset), fields) !== null;
  return isFailure ? line.slice(0, offset) : null;
}

function isFromClientLibrary(fields: StructuredLogFields | null): boolean {
  const logger = fields?.["logger"];
  return typeof logger === "string" && logger.includes("client");
}

const maxLength = 300;

/**
 * Matches the errors that a healthy cluster logs. Every new cluster of etcd 3.6 logs one about its
 * storage version. The other answers a "member promote" that comes before the learner has caught up.
 */
const harmlessError = /cannot detect storage|rejecting promote learner/;

function parseContent(
  message: string,
  fields: StructuredLogFields | null,
  isLoggedAsError: boolean,
): WarningContent {
  const beginning = message.slice(0, maxLength).trim();
  const withDetails = appendError(message.trim(), fields) + formatDetails(fields);

  const searchable = dropKeys(withDetails);
  const problems = searchable.match(seriousProblem) ?? [];
  const alarm = findAlarm(searchable);

  const isError = isLoggedAsError && !harmlessError.test(withDetails);
  const ordinarySeverity = isError ? "error" : "warning";

  return {
    // One message, such as "alarm raised", can report different problems.
    message: [beginning.replaceAll(embeddedValue, "#"), ...problems].join(" "),
    text: shortenMessage(withDetails),
    severity: problems.length > 0 || alarm !== null ? "serious" : ordinarySeverity,
    alarm,
    memberId: parseLocalMemberId(beginning, fields),
    clusterId: parseLocalClusterId(beginning, fields),
    failure: parseConnectionFailure(message, fields),
  };
}

const goDuration = /^\d[\d.hm]{0,20}[nµ]?s$/;

/** Formats the fields that are worth quoting, as in ", took: 1.2s" or ", alarm: NOSPACE". */
function formatDetails(fields: StructuredLogFields | null): string {
  let details = "";
  for (const [name, value] of Object.entries(fields ?? {})) {
    if (typeof value === "string" && (name === "alarm" || goDuration.test(value)))
      details += `, ${name}: ${value}`;
  }
  return details;
}

/** A warning about a request quotes its keys, which may contain any word, such as "corrupt". */
const dropKeys = (text: string): string => text.replaceAll(/(?:key|range_end):\S+/g, "");

const findAlarm = (text: string) => alarms.find(({ pattern }) => pattern.test(text))?.alarm ?? null;

/** Matches the known threats to the data or the service: of resources, data, disks, and peers. */
const seriousProblem = new RegExp(
  [
    "no space|space exceeded|exceeded backend quota|alarm (?:\\w+ )?raised|too many open files|cannot allocate memory",
    "corrupt(?!ion check)|(?:hash|crc|checksum) mismatch|different hash|data inconsistency",
    "input/output error|read-only file system|slow fdatasync|sync duration of",
    "cluster ID mismatch|x509: [a-z ]{0,20}|clock drift|clock difference",
  ].join("|"),
  "gi",
);

/** Matches what capnslog embeds in a message: IDs, numbers, and text in quotes or parentheses. */
const embeddedValue = /\b[0-9a-f]{8,}\b|\d[\d.]*(?:[nµm]?s\b)?|"(?:[^"\\]|\\.)*"?|\([^)]*\)?/g;

/**
 * A member names its own cluster when it refuses a peer of another, or is refused by one, as in
 * `request cluster ID mismatch (got 7e27 want 5f3c)`.
 */
function parseLocalClusterId(message: string, fields: StructuredLogFields | null): string | null {
  const local = fields?.["local-member-cluster-id"];
  if (typeof local === "string") return local;
  const mismatch =
    /cluster ID mismatch.*(?: want | local=|"local-member-cluster-id": ?")([0-9a-f]+)/;
  return mismatch.exec(message)?.[1] ?? null;
}

/** Cuts the middle out of a long message, since Go puts the reason for an error at the end. */
export function shortenMessage(text: string): string {
  if (text.length <= maxLength) return text;
  const headLength = maxLength / 5;
  const tailLength = maxLength - headLength - "…".length;
  return `${text.slice(0, headLength)}…${text.slice(-tailLength)}`;
}
