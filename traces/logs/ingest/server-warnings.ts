/** Recognizes etcd's warnings and errors by their level alone, and counts their repetitions. */

import type { ServerWarning } from "../history/history.ts";
import { appendError } from "./server-lines.ts";
import type { StructuredLogFields } from "./structured-fields.ts";

/** The source of a regular expression that finds the level of every warning and error. */
export const warningMarkers = String.raw`level\W{1,6}(?:warn|error)|[WE] \\?\| |\t(?:warn|error|WARN|ERROR)\t`;

/** Matches what precedes the message in capnslog's format and in zap's console format. */
const textPrefix =
  /^.{0,300}?(?:(?<![^\s])[WE] \\?\| [\w./-]+: |\t(?:warn|error|WARN|ERROR)\t(?:\S+\t)*?\S+\.go:\d+\t)/;

/** The text of a warning, and the prefix that its logger added. */
export type ParsedWarning = Pick<ServerWarning, "message" | "text"> & { readonly prefix: string };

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
  const prefix = isZap && (level === "warn" || level === "error") ? "" : textPrefix.exec(line)?.[0];
  if (prefix === undefined || (typeof logger === "string" && logger.includes("client")))
    return null;
  const body = line.slice(prefix.length, prefix.length + maxLength).trim();
  const message = body.replaceAll(embeddedValue, "#");
  const durations = Object.entries(fields ?? {})
    .filter(([, value]) => typeof value === "string" && goDuration.test(value))
    .map(([name, value]) => `, ${name}: ${String(value)}`);
  // The path of zap's caller would be taken for the name of a host.
  return {
    prefix: prefix.replace(/\S+\t$/, ""),
    message,
    text: (appendError(body, fields) + durations.join("")).slice(0, maxLength),
  };
}

const maxLength = 300;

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

  add(warning: Omit<ServerWarning, "count">): void {
    const { message, origin, timestamp, location } = warning;
    const second = timestamp === null ? `:${location.line}` : Math.floor(timestamp.ms / 1000);
    const key = `${second} ${origin} ${message}`;
    const first = this.entries.get(key) ?? { ...warning, count: 0 };
    this.entries.set(key, { ...first, count: first.count + 1 });
    if (this.entries.size <= maxEntries) return;
    for (const [oldKey, { count }] of [...this.entries].slice(maxEntries / 4, -maxEntries / 4)) {
      this.entries.delete(oldKey);
      this.dropped += count;
    }
  }
}
