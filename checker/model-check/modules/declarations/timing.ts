/** Validates the bounds on clocks and messages that a module declares. */

import { formatValueForError } from "#traces/util/format-value.ts";

/** This is etcd's default election timeout. The samples need timeouts of twice the sum of both bounds. */
const maxTicks = 10;

/** Says why a value is not a valid `timing` field, or returns null. */
export function findTimingProblem(timing: unknown): string | null {
  if (timing === undefined) return null;
  if (typeof timing !== "object" || timing === null || Array.isArray(timing))
    return "timing: expected an object such as { skew: 1, delay: 0 }";
  const { skew, delay = 0, ...others } = timing as Record<string, unknown>;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `timing.${unknown}: unknown field; expected skew or delay`;
  const explain = (ticks: unknown, min: number): string | null =>
    Number.isInteger(ticks) && Number(ticks) >= min && Number(ticks) <= maxTicks
      ? null
      : `expected ${min} to ${maxTicks} whole ticks, got ${formatValueForError(ticks)}`;
  const [ofSkew, ofDelay] = [explain(skew, 1), explain(delay, 0)];
  if (ofSkew !== null)
    return `timing.skew: ${ofSkew}. Members tick one at a time, so even perfect clocks differ by 1`;
  return ofDelay && `timing.delay: ${ofDelay}. Omit it to allow any delay`;
}
