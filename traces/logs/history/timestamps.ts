/** Timestamps, in every layout of etcd, its loggers and the programs that run it. */

import type { Timestamp } from "./history.ts";

/** For a timestamp without a year: 1972 has every possible day. */
const anyYear = 1972;

const time = String.raw`(?<hour>\d\d?):(?<minute>\d\d):(?<second>\d\d)(?:[.,](?<fraction>\d{1,9}))?`;
const zone = String.raw`(?<zone>Z\b| ?[+-]\d\d:?\d\d\b| UTC\b| GMT\b)?`;

/** Order matters, because a later pattern can match part of an earlier one. */
const layouts: readonly RegExp[] = [
  String.raw`(?<year>\d{4})(?<mark>[-/])(?<month>\d\d)\k<mark>(?<day>\d\d)(?:T|,? )${time}${zone}`,
  String.raw`(?<day>\d\d)/(?<monthName>\w{3})/(?<year>\d{4}):${time}${zone}`,
  String.raw`(?<day>\d\d)\.(?<month>\d\d)\.(?<year>\d{4}),? ${time}${zone}`,
  String.raw`(?<monthName>\p{L}{3,12}\.?|\d\d?[月월]) {1,2}(?<day>\d\d?)[日일]?,?` +
    String.raw`(?: (?<year>\d{4}),?)? ${time}(?: (?<half>[ap]m)\b)?`,
  String.raw`\b(?<day>\d\d?) (?<monthName>\p{L}{3,12})\.? (?:(?<year>\d{4}),? )?${time}`,
  String.raw`\b[IWEF](?<month>[01]\d)(?<day>[0-3]\d) ${time}`,
  String.raw`\b${time}`,
  String.raw`\[ *(?<uptime>\d+\.\d+)\]`,
  String.raw`(?<![\w.-])(?<epoch>1\d{9}(?:\.\d+|\d{3}|\d{6}|\d{9})?)(?![\w.-])`,
].map((source) => new RegExp(source, "iu"));

/** Returns the timestamps in the text before a message, in order, and the text without them. */
export function extractTimestamps(text: string): {
  readonly stamps: readonly Timestamp[];
  readonly rest: string;
} {
  const found: { readonly at: number; readonly timestamp: Timestamp }[] = [];
  let rest = text;
  for (const layout of layouts) {
    for (let tries = 0; tries < stampsMax; tries += 1) {
      const match = /\d/.test(rest) ? layout.exec(rest) : null;
      if (match === null) break;
      const timestamp = stampOf(match.groups ?? {});
      if (timestamp !== null && isTime(timestamp)) found.push({ at: match.index, timestamp });
      const end = match.index + match[0].length;
      rest = rest.slice(0, match.index) + " ".repeat(match[0].length) + rest.slice(end);
    }
  }
  const stamps = found
    .toSorted((one, other) => one.at - other.at)
    .map(({ timestamp }) => timestamp);
  return { stamps, rest };
}

/** No line has more timestamps than this. */
const stampsMax = 3;

/** Parses a field that holds a formatted or Unix time. Returns null for anything else. */
export function parseTimestampField(value: unknown): Timestamp | null {
  const isCount =
    typeof value === "number" || (typeof value === "string" && /^\d{10,19}$/.test(value));
  if (isCount) return [epochStamp(String(value))].find(isTime) ?? null;
  return typeof value === "string" && value.length < 60
    ? (extractTimestamps(value).stamps[0] ?? null)
    : null;
}

function stampOf(groups: Readonly<Record<string, string | undefined>>): Timestamp | null {
  const { year, day, hour = "0", minute = "0", second = "0", fraction = "", half } = groups;
  if (groups["uptime"] !== undefined) {
    const part = groups["uptime"].split(".")[1] ?? "";
    const ms = Number(groups["uptime"]) * 1000;
    return { ms, resolutionMs: resolutionOf(part), aheadMs: 0, basis: "uptime" };
  }
  if (groups["epoch"] !== undefined) return epochStamp(groups["epoch"]);
  const { monthName } = groups;
  const month = monthName === undefined ? Number(groups["month"] ?? "1") : monthOf(monthName);
  if (month === null) return null;
  const hours =
    half === undefined ? Number(hour) : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  const part = fraction === "" ? 0 : Number(`0.${fraction}`) * 1000;
  const date = [
    year === undefined ? anyYear : Number(year),
    month - 1,
    Number(day ?? "1"),
  ] as const;
  const ms = Date.UTC(...date, hours, Number(minute), Number(second)) + part;
  const where = groups["zone"]?.trim() ?? "";
  const dated = year === undefined ? "localWithoutYear" : where === "" ? "local" : "instant";
  const basis = day === undefined ? "timeOfDay" : dated;
  const aheadMs = zoneMs(where);
  return { ms: ms - aheadMs, resolutionMs: resolutionOf(fraction), aheadMs, basis };
}

/** Parses a Unix time, inferring its unit from the number of digits. */
function epochStamp(digits: string): Timestamp {
  const [whole = "", part = ""] = digits.split(".");
  const power = Math.max(0, whole.length - 10);
  const ms = (Number(digits) / 10 ** power) * 1000;
  const places = power + part.length;
  const resolutionMs = places === 0 ? 1000 : places <= 3 && part === "" ? 1 : 0.001;
  return { ms, resolutionMs, aheadMs: 0, basis: "instant" };
}

/**
 * zap's layouts drop trailing zeros, or have three digits. So more than three digits mean microseconds,
 * fewer mean a millisecond that ends in zeros, and none mean seconds.
 */
function resolutionOf(fraction: string): number {
  if (fraction === "") return 1000;
  return fraction.length > 3 ? 0.001 : 1;
}

/** "Z", "UTC", "+0530" and "+05:30", as milliseconds ahead of UTC. */
function zoneMs(text: string): number {
  const found = /^([+-])(\d\d):?(\d\d)$/.exec(text);
  if (found === null) return 0;
  const [, sign, hours, minutes] = found;
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
}

/** Locales for month names. If two conflict, the earlier one wins. */
const languages =
  "en de fr es pt it ru uk pl nl cs sv da nb tr fi hu ro sk hr sl bg el et lv lt vi id ca".split(
    " ",
  );
let monthNames: Map<string, number> | null = null;

/** Parses a localized month name, as journalctl writes it. Returns null if it is not one. */
function monthOf(name: string): number | null {
  const number = /^\d+/.exec(name);
  if (number !== null) return Number(number[0]);
  monthNames ??= namesOfMonths();
  const letters = name.toLowerCase().replace(".", "");
  return monthNames.get(letters.slice(0, 4)) ?? monthNames.get(letters.slice(0, 3)) ?? null;
}

function namesOfMonths(): Map<string, number> {
  const names = new Map<string, number>();
  for (const language of languages) {
    for (const form of [
      { month: "short" },
      { month: "long" },
      { month: "long", day: "numeric" },
    ] as const) {
      const format = new Intl.DateTimeFormat(language, { ...form, timeZone: "UTC" });
      for (let month = 0; month < 12; month += 1) {
        const parts = format.formatToParts(Date.UTC(anyYear, month, 1));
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

/** Tests whether a timestamp has a four-digit year. */
const isTime = ({ ms }: Timestamp): boolean => ms > -62e12 && ms < 253e12;

/** Formats the local time of day in whole seconds, or returns null if there is none. */
export const formatTimeOfDay = (timestamp: Timestamp | null): string | null =>
  timestamp === null || timestamp.basis === "uptime"
    ? null
    : new Date(timestamp.ms + timestamp.aheadMs).toISOString().slice(11, 19);

/** Formats a timestamp at its original precision. */
export function formatTimestamp(timestamp: Timestamp | null): string | null {
  if (timestamp === null) return null;
  const { ms, basis, resolutionMs } = timestamp;
  if (basis === "uptime") return `${(ms / 1000).toFixed(resolutionMs < 1000 ? 6 : 0)} s`;
  const micros = Math.round(ms * 1000);
  const iso = new Date(Math.floor(micros / 1000)).toISOString();
  const fine = resolutionMs < 1 ? String(micros % 1000).padStart(3, "0") : "";
  const time = resolutionMs >= 1000 ? iso.slice(11, 19) : iso.slice(11, 23) + fine;
  switch (basis) {
    case "instant":
      return `${iso.slice(0, 10)}T${time}Z`;
    case "local":
      return `${iso.slice(0, 10)} ${time}`;
    case "localWithoutYear":
      return `${iso.slice(5, 10)} ${time}`;
    case "timeOfDay":
      return time;
  }
}
