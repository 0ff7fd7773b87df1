/** Recognizes etcd's warnings and errors by their level or their text, and counts their repetitions. */

import { difference, uniqBy } from "es-toolkit";

import type { ServerWarning } from "#traces/logs/history/history.ts";
import { alarms } from "#traces/logs/history/known-errors.ts";
import { appendError, parseLocalMemberId } from "./server-lines.ts";
import type { StructuredLogFields } from "./structured-fields.ts";
import { connectionFailureStart, parseConnectionFailure } from "./connection-failures.ts";

/** Matches the beginning of each message about an alarm. The last two are worded by k3s. */
const alarmStart =
  /failed to apply request|alarm (?:\w+ )?raised|\/health error due|Alarms? on etcd|Errors present on etcd/;

/** The source of a regular expression that finds a part of every warning and error. */
export const warningMarkers = String.raw`level\W{1,6}(?:warn|error)|[WE] \\?\| |\t(?:warn|error|WARN|ERROR)\t|${connectionFailureStart.source}|${alarmStart.source}`;

/** Matches what precedes the message in capnslog's format and in zap's console format. */
const textPrefix =
  /^.{0,300}?(?:(?<![^\s])[WE] \\?\| [\w./-]+: |\t(?:warn|error|WARN|ERROR)\t(?:\S+\t)*?\S+\.go:\d+\t)/;

/** The text of a warning, and the prefix that its logger added. */
export type ParsedWarning = Pick<
  ServerWarning,
  "message" | "text" | "severity" | "alarm" | "memberId" | "clusterId" | "failure"
> & {
  readonly prefix: string;
};

/**
 * Parses a warning or error of an etcd server. Returns null for any other line, including those of
 * etcd's client library, which many programs embed.
 */
export function parseServerWarning(
  line: string,
  fields: StructuredLogFields | null,
): ParsedWarning | null {
  const { level, caller, logger, msg } = fields ?? {};
  const isZap = typeof caller === "string" && typeof msg === "string" && msg.includes(line);
  const prefix =
    isZap && (level === "warn" || level === "error")
      ? ""
      : (textPrefix.exec(line)?.[0] ?? findPrefixOfFailure(line, fields));
  if (prefix === undefined || (typeof logger === "string" && logger.includes("client")))
    return null;
  const body = line.slice(prefix.length, prefix.length + maxLength).trim();
  const details = Object.entries(fields ?? {})
    .filter(
      ([name, value]) => typeof value === "string" && (name === "alarm" || goDuration.test(value)),
    )
    .map(([name, value]) => `, ${name}: ${String(value)}`);
  const text = appendError(body, fields) + details.join("");
  // Every new cluster of etcd 3.6 logs an error about its storage version.
  const isError =
    (level === "error" || /\terror\t/i.test(prefix)) && !text.includes("cannot detect storage");
  let severity: ServerWarning["severity"] = isError ? "error" : "warning";
  const unquoted = dropKeys(text);
  const problems = unquoted.match(seriousProblem) ?? [];
  const alarm = findAlarm(unquoted);
  if (problems.length > 0 || alarm !== null) severity = "serious";
  // One message, such as "alarm raised", can report different problems.
  const message = [body.replaceAll(embeddedValue, "#"), ...problems].join(" ");
  // The path of zap's caller would be taken for the name of a host.
  return {
    prefix: prefix.replace(/\S+\t$/, ""),
    message,
    text: shortenMessage(text),
    severity,
    alarm,
    memberId: parseLocalMemberId(body, fields),
    clusterId: parseLocalClusterId(body, fields),
    failure: parseConnectionFailure(line.slice(prefix.length), fields),
  };
}

/** The journal keeps the level apart from the text, and etcd logs some failures as information. */
function findPrefixOfFailure(line: string, fields: StructuredLogFields | null): string | undefined {
  const alarm = line.search(alarmStart);
  if (alarm !== -1 && findAlarm(dropKeys(line)) !== null) return line.slice(0, alarm);
  const start = line.search(connectionFailureStart);
  const isFailure = start !== -1 && parseConnectionFailure(line.slice(start), fields) !== null;
  return isFailure ? line.slice(0, start) : undefined;
}

/** A member names its own cluster when it refuses a peer of another, or is refused by one. */
function parseLocalClusterId(text: string, fields: StructuredLogFields | null): string | null {
  const local = fields?.["local-member-cluster-id"];
  if (typeof local === "string") return local;
  const mismatch =
    /cluster ID mismatch.*(?: want | local=|"local-member-cluster-id": ?")([0-9a-f]+)/;
  return mismatch.exec(text)?.[1] ?? null;
}

/** The keys of a request are quoted, and may contain any word. */
const dropKeys = (text: string): string => text.replaceAll(/(?:key|range_end):\S+/g, "");

const findAlarm = (text: string) => alarms.find(({ pattern }) => pattern.test(text))?.alarm ?? null;

const seriousProblem = new RegExp(
  [
    "no space|space exceeded|exceeded backend quota|alarm (?:\\w+ )?raised|too many open files|cannot allocate memory",
    "corrupt(?!ion check)|(?:hash|crc|checksum) mismatch|different hash|data inconsistency",
    "input/output error|read-only file system|slow fdatasync|sync duration of",
    "cluster ID mismatch|x509: [a-z ]{0,20}|clock drift|clock difference",
  ].join("|"),
  "gi",
);

const maxLength = 300;

/** Cuts the middle out of a long message, since Go puts the reason for an error at the end. */
export const shortenMessage = (text: string): string =>
  text.length <= maxLength
    ? text
    : `${text.slice(0, 0.2 * maxLength)}…${text.slice(1 - 0.8 * maxLength)}`;

/** Matches what capnslog embeds in a message: IDs, numbers, and text in quotes or parentheses. */
const embeddedValue = /\b[0-9a-f]{8,}\b|\d[\d.]*(?:[nµm]?s\b)?|"(?:[^"\\]|\\.)*"?|\([^)]*\)?/g;

const goDuration = /^\d[\d.hm]{0,20}[nµ]?s$/;

/** The maximum number of entries that are kept of one file. */
const maxEntries = 20_000;

/** Collects the warnings of a file. Those of one message, origin and second share an entry. */
export class ServerWarningCounter {
  readonly entries = new Map<string, ServerWarning>();
  /** The number of lines that were dropped from the middle to bound memory use. */
  dropped = 0;
  /** How often the time has gone back, as it does between the logs of two members. */
  #jumps = 0;
  #lastMs = -Infinity;

  add(warning: Omit<ServerWarning, "count" | "writer">): void {
    const { message, origin, memberId, timestamp, location, severity, failure } = warning;
    if (origin === null && timestamp !== null) {
      if (timestamp.ms < this.#lastMs - 500) this.#jumps += 1;
      this.#lastMs = timestamp.ms;
    }
    const second = timestamp === null ? `:${location.line}` : Math.floor(timestamp.ms / 1000);
    const link = failure && `${failure.peer ?? failure.host} ${failure.error.reason}`;
    const key = `${this.#jumps} ${second} ${origin} ${memberId} ${severity} ${message} ${link}`;
    const first = this.entries.get(key) ?? { ...warning, writer: null, count: 0 };
    this.entries.set(key, { ...first, count: first.count + 1 });
    if (this.entries.size <= maxEntries) return;
    const middle = [...this.entries].slice(maxEntries / 4, -maxEntries / 4);
    const severe = middle.filter(([, entry]) => entry.severity !== "warning");
    const spared = uniqBy(severe, ([, entry]) => entry.message).slice(0, maxEntries / 4);
    for (const [oldKey, { count }] of difference(middle, spared)) {
      this.entries.delete(oldKey);
      this.dropped += count;
    }
  }
}
