/** Parses durations in the format of Go's `time.Duration`, which etcd uses in flags and logs. */

/**
 * Parses a duration such as "61.15ms" or "1m2s" into milliseconds. Returns null if the text
 * contains no duration.
 */
export function parseGoDurationMs(text: string): number | null {
  let totalMs: number | null = null;
  for (let part = durationPart.exec(text); part !== null; part = durationPart.exec(text))
    totalMs = (totalMs ?? 0) + Number(part[1]) * unitMs[part[2]!]!;
  return totalMs;
}

const durationPart = /(\d{1,15}(?:\.\d{1,15})?)(h|ms|µs|us|μs|ns|m|s)/g;

const unitMs: Readonly<Record<string, number>> = {
  h: 3_600_000,
  m: 60_000,
  s: 1000,
  ms: 1,
  us: 0.001,
  µs: 0.001,
  μs: 0.001,
  ns: 0.000001,
};

/**
 * Parses a duration in Go's notation, such as "300ms" or "1m30s".
 *
 * @param defaultUnit - Applied when `text` is a bare number.
 * @returns Milliseconds, or null if `text` is malformed or not positive.
 */
export function parseDurationMs(text: string, defaultUnit: "ms" | "s"): number | null {
  const duration = /^[\d.]+$/.test(text)
    ? text + defaultUnit
    : text.replace(/ (?=[hms])/, "").replace("min", "m");
  if (!/^(\d{1,15}(\.\d{1,15})?(ms|[hms]))+$/.test(duration)) return null;
  // In floating point, 2.01 s would not be a whole number of milliseconds.
  return Number(parseGoDurationMs(duration)!.toPrecision(15)) || null;
}
