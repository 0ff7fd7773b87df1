/**
 * Validates a module's `timing` field, which states what its reads and invariants assume about
 * clocks and the network. For example, a design with leases may declare `timing: { skew: 1, delay:
 * 0 }`: clocks differ by at most one tick, and a message that is not lost arrives before its
 * receiver's next tick.
 */

import { formatValueForError } from "#traces/util/format-value.ts";

/**
 * The limit for each bound, which is etcd's default election timeout. Random searches need a
 * timeout of twice the sum of both bounds.
 */
const maxTicks = 10;

/** Says why a value is not a valid `timing` field, or returns null. */
export function findTimingProblem(timing: unknown): string | null {
  if (timing === undefined) return null;
  if (typeof timing !== "object" || timing === null || Array.isArray(timing))
    return "timing: expected an object such as { skew: 1, delay: 0 }";
  const { skew, delay = 0, ...others } = timing as Record<string, unknown>;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `timing.${unknown}: unknown field; expected skew or delay`;
  const findRangeProblem = (ticks: unknown, min: number): string | null =>
    Number.isInteger(ticks) && Number(ticks) >= min && Number(ticks) <= maxTicks
      ? null
      : `expected ${min} to ${maxTicks} whole ticks, got ${formatValueForError(ticks)}`;
  const [skewProblem, delayProblem] = [findRangeProblem(skew, 1), findRangeProblem(delay, 0)];
  if (skewProblem !== null)
    return `timing.skew: ${skewProblem}. Members tick one at a time, so even perfect clocks differ by 1`;
  return delayProblem && `timing.delay: ${delayProblem}. Omit it to allow any delay`;
}
