/**
 * Parses and formats the timestamps in log lines. etcd, journald, container runtimes and log stores
 * each have their own formats, and one line can have several:
 *
 *     Mar 13 06:51:09 host etcd[846]: 2026-03-13 05:51:09.123456 I | raft: …
 *
 * Many formats lack the year or the time zone, so each result records how complete and how precise it
 * is.
 */

import { sortBy } from "es-toolkit";

import type { LogTimestamp } from "./history.ts";

/**
 * The year assumed for a timestamp without a year. It is a leap year, so that February 29 is valid.
 */
const placeholderYear = 1972;

/** A host that follows a time may be called "pm-1". */
const halfOfDay = String.raw`(?:\s?(?<half>[ap])\.?m\.?(?![\w-]))?`;
const time = String.raw`(?<hour>\d\d?):(?<minute>\d\d):(?<second>\d\d)(?:[.,](?<fraction>\d{1,9}))?${halfOfDay}`;
const zone = String.raw`(?<zone>Z\b| ?(?<sign>[+-])(?<zoneHours>\d\d):?(?<zoneMinutes>\d\d)\b| UTC\b| GMT\b)?`;

/**
 * The supported timestamp formats. Order matters, because a later pattern can match part of a
 * timestamp in an earlier format.
 */
const layouts: readonly RegExp[] = [
  // 2026-03-13T05:51:09.123Z from zap, 2026-03-13 05:51:09.123456 from capnslog, or 2026/03/13 05:51:09
  String.raw`(?<year>\d{4})(?<mark>[-/.])(?<month>\d\d?)\k<mark>(?<day>\d\d?)(?:T|,? )${time}${zone}`,
  // 13/Mar/2026:05:51:09 +0100
  String.raw`(?<day>\d\d)/(?<monthName>\w{3})/(?<year>\d{4}):${time}${zone}`,
  // 13.03.2026, 05:51:09
  String.raw`(?<day>\d\d?)\.(?<month>\d\d?)\.(?<year>\d{4}),? ${time}${zone}`,
  // 3/13/2026 5:51:09 AM or 13/03/26 05:51:09 from a spreadsheet
  String.raw`\b(?<first>\d\d?)(?<mark>[-/])(?<next>\d\d?)\k<mark>(?<year>\d{4}|\d\d),? ${time}${zone}`,
  // Mar 13 05:51:09 or 3月 13 05:51:09 from the journal, or March 13, 2026, 5:51:09 pm, or Mar 13, 2026 @ 05:51:09
  String.raw`(?<monthName>\p{L}{3,12}\.?|\d\d?[月월]) {1,2}(?<day>\d\d?)[日일]?,?` +
    String.raw`(?: (?<year>\d{4}),?)?(?: @| at)? ${time}`,
  // 13 Mar 2026 05:51:09 +0100, or 13-Mar-2026 05:51:09
  String.raw`\b(?<day>\d\d?)[ -](?<monthName>\p{L}{3,12})\.?[ -](?:(?<year>\d{4}),? )?${time}${zone}`,
  // I0313 05:51:09.123456 from Kubernetes
  String.raw`\b[IWEF](?<month>[01]\d)(?<day>[0-3]\d) ${time}`,
  // 05:51:09.123456
  String.raw`\b${time}`,
  // [  812.345678] from the kernel, in seconds since the boot
  String.raw`\[ *(?<uptime>\d+\.\d+)\]`,
  // 1773381069.5, or the same in milliseconds, microseconds or nanoseconds
  String.raw`(?<![\w.-])(?<epoch>1\d{9}(?:\.\d+|\d{3}|\d{6}|\d{9})?)(?![\w.-])`,
].map((source) => new RegExp(source, "iu"));

/**
 * Extracts the timestamps from the prefix of a log message. Returns them in order, together with
 * the remaining text.
 */
export function extractTimestamps(text: string): {
  readonly timestamps: readonly LogTimestamp[];
  readonly rest: string;
} {
  const found: { readonly offset: number; readonly timestamp: LogTimestamp }[] = [];
  let rest = text;
  for (const layout of layouts) {
    for (let tries = 0; tries < maxTimestampsPerLine; tries += 1) {
      const match = /\d/.test(rest) ? layout.exec(rest) : null;
      if (match === null) break;
      const timestamp = buildTimestamp(match.groups ?? {});
      if (timestamp !== null && isInRange(timestamp))
        found.push({ offset: match.index, timestamp });
      const end = match.index + match[0].length;
      rest = rest.slice(0, match.index) + " ".repeat(match[0].length) + rest.slice(end);
    }
  }
  return { timestamps: sortBy(found, ["offset"]).map(({ timestamp }) => timestamp), rest };
}

/**
 * A line has at most one timestamp each from the server, a container runtime and a log collector.
 */
const maxTimestampsPerLine = 3;

/** Parses a field that holds a formatted or Unix time. Returns null for anything else. */
export function parseTimestampField(value: unknown): LogTimestamp | null {
  const isCount =
    typeof value === "number" || (typeof value === "string" && /^\d{10,19}$/.test(value));
  if (isCount) return [parseEpochTimestamp(String(value))].find(isInRange) ?? null;
  return typeof value === "string" && value.length < 60
    ? (extractTimestamps(value).timestamps[0] ?? null)
    : null;
}

export type DateOrder = "monthFirst" | "dayFirst";

/** A date such as 03/04/2026, until parse/day-and-month.ts has chosen one of its readings. */
interface NumericDate extends LogTimestamp {
  /** NaN for an impossible reading. */
  readonly readingsMs: Readonly<Record<DateOrder, number>>;
}

export const isNumericDate = (timestamp: LogTimestamp): timestamp is NumericDate =>
  "readingsMs" in timestamp;

/** Forgets the date of a timestamp. */
export function toTimeOfDay({ ms, resolutionMs, utcOffsetMs }: LogTimestamp): LogTimestamp {
  const sinceMidnightMs = (ms + utcOffsetMs) % 86_400_000;
  return {
    ms: Date.UTC(placeholderYear, 0) + sinceMidnightMs,
    resolutionMs,
    utcOffsetMs: 0,
    basis: "timeOfDay",
  };
}

type Groups = Readonly<Record<string, string | undefined>>;

function buildNumericDate({ first, next, year = "", ...clock }: Groups): NumericDate | null {
  const read = (month?: string, day?: string) =>
    Number(month) > 12
      ? null
      : buildTimestamp({ ...clock, year: year.padStart(4, "20"), month, day });
  const [monthFirst, dayFirst] = [read(first, next), read(next, first)];
  const either = monthFirst ?? dayFirst;
  const readingsMs = { monthFirst: monthFirst?.ms ?? NaN, dayFirst: dayFirst?.ms ?? NaN };
  return either && { ...either, readingsMs };
}

function buildTimestamp(groups: Groups): LogTimestamp | null {
  if (groups["first"] !== undefined) return buildNumericDate(groups);
  const { uptime, epoch, year, monthName, day, hour, minute, second, fraction = "", half } = groups;
  if (uptime !== undefined) {
    const resolutionMs = inferResolutionMs(uptime.split(".")[1]!);
    return { ms: Number(uptime) * 1000, resolutionMs, utcOffsetMs: 0, basis: "uptime" };
  }
  if (epoch !== undefined) return parseEpochTimestamp(epoch);
  const month = parseMonth(monthName ?? groups["month"] ?? "1");
  if (month === null) return null;
  const hours =
    half === undefined || Number(hour) > 12
      ? Number(hour)
      : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  const date = [Number(year ?? placeholderYear), month - 1, Number(day ?? "1")] as const;
  const ms =
    Date.UTC(...date, hours, Number(minute), Number(second)) + Number(`0.${fraction}`) * 1000;
  const { sign, zoneHours = 0, zoneMinutes = 0 } = groups;
  const basis = classifyCompleteness(groups);
  const utcOffsetMs =
    (sign === "-" ? -1 : 1) * (Number(zoneHours) * 60 + Number(zoneMinutes)) * 60_000;
  return { ms: ms - utcOffsetMs, resolutionMs: inferResolutionMs(fraction), utcOffsetMs, basis };
}

function classifyCompleteness({ day, year, zone }: Groups): LogTimestamp["basis"] {
  if (day === undefined) return "timeOfDay";
  if (year === undefined) return "localWithoutYear";
  return zone === undefined ? "local" : "instant";
}

/** Parses a Unix time, inferring its unit from the number of digits. */
function parseEpochTimestamp(digits: string): LogTimestamp {
  const [integerDigits = "", part = ""] = digits.split(".");
  const power = Math.max(0, integerDigits.length - 10);
  const ms = (Number(digits) / 10 ** power) * 1000;
  const places = power + part.length;
  let resolutionMs = 0.001;
  if (places === 0) resolutionMs = 1000;
  else if (places <= 3 && part === "") resolutionMs = 1;
  return { ms, resolutionMs, utcOffsetMs: 0, basis: "instant" };
}

/**
 * Infers a timestamp's resolution from its fraction. zap drops trailing zeros, so up to three
 * digits mean milliseconds, and more mean microseconds.
 */
function inferResolutionMs(fraction: string): number {
  if (fraction === "") return 1000;
  return fraction.length > 3 ? 0.001 : 1;
}

/**
 * The locales whose month names are recognized. If a name is ambiguous, the earlier locale is used.
 */
const languages =
  "en de fr es pt it ru uk pl nl cs sv da nb tr fi hu ro sk hr sl bg el et lv lt vi id ca".split(
    " ",
  );
const englishMonths = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
let monthNames: Map<string, number> | null = null;

/**
 * Parses a month's number, or its localized name as journalctl writes it. Returns null if the name
 * is not recognized.
 */
function parseMonth(name: string): number | null {
  const number = /^\d+/.exec(name);
  if (number !== null) return Number(number[0]);
  const letters = name.toLowerCase().replace(".", "");
  // Loading the other languages takes as long as parsing a small log.
  if (englishMonths.includes(letters)) return englishMonths.indexOf(letters) + 1;
  monthNames ??= buildMonthNames();
  return monthNames.get(letters.slice(0, 4)) ?? monthNames.get(letters.slice(0, 3)) ?? null;
}

function buildMonthNames(): Map<string, number> {
  const names = new Map<string, number>();
  for (const language of languages) {
    for (const form of [
      { month: "short" },
      { month: "long" },
      { month: "long", day: "numeric" },
    ] as const) {
      const format = new Intl.DateTimeFormat(language, { ...form, timeZone: "UTC" });
      for (let month = 0; month < 12; month += 1) {
        const parts = format.formatToParts(Date.UTC(placeholderYear, month, 1));
        const name = parts.find(({ type }) => type === "month")?.value.toLowerCase() ?? "";
        for (const length of [4, 3]) {
          const letters = name.replace(".", "").slice(0, length);
          if (!names.has(letters)) names.set(letters, month + 1);
        }
      }
    }
  }
  return names;
}

/** Tests whether a timestamp's year fits in four digits, which the formatting functions assume. */
const isInRange = ({ ms }: LogTimestamp): boolean => ms > -62e12 && ms < 253e12;

/**
 * Formats the local time of day as HH:MM:SS. Returns null if the timestamp is missing or is an
 * uptime.
 */
export const formatTimeOfDay = (timestamp: LogTimestamp | null): string | null =>
  timestamp === null || timestamp.basis === "uptime"
    ? null
    : new Date(timestamp.ms + timestamp.utcOffsetMs).toISOString().slice(11, 19);

/** Formats a timestamp at its original precision. */
export function formatTimestamp(timestamp: LogTimestamp | null): string | null {
  if (timestamp === null) return null;
  const { ms, basis, resolutionMs } = timestamp;
  if (basis === "uptime") return `${(ms / 1000).toFixed(resolutionMs < 1000 ? 6 : 0)} s`;
  const micros = Math.round(ms * 1000);
  const iso = new Date(Math.floor(micros / 1000)).toISOString();
  const fine = resolutionMs < 1 ? String(micros % 1000).padStart(3, "0") : "";
  const time = resolutionMs >= 1000 ? iso.slice(11, 19) : iso.slice(11, 23) + fine;
  if (basis === "timeOfDay") return time;
  const date = new Date(ms).toISOString().slice(basis === "localWithoutYear" ? 5 : 0, 10);
  return basis === "instant" ? `${date}T${time}Z` : `${date} ${time}`;
}
