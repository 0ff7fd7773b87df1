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
