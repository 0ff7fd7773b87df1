/** Compares verdicts with `--expect`, and derives the exit code. */

import type { PropertyResult, Verdict } from "../../traces/schema/documents.ts";
import { UsageError } from "../usage-error.ts";

export type Expectations = ReadonlyMap<string, Verdict>;

const verdicts: readonly Verdict[] = ["holds", "violated", "unknown"];

/**
 * Parses `--expect` values of the form `NAME=VERDICT`.
 *
 * @throws UsageError if a value is malformed or names a property that is not being checked.
 */
export function parseExpectations(
  values: readonly string[],
  properties: readonly string[],
): Expectations {
  const expectations = new Map<string, Verdict>();
  for (const text of values) {
    const separator = text.lastIndexOf("=");
    const name = text.slice(0, separator);
    const verdict = verdicts.find((known) => known === text.slice(separator + 1));
    if (separator < 1 || verdict === undefined) {
      throw new UsageError(
        `--expect ${text}: expected NAME=VERDICT, where VERDICT is one of ${verdicts.join(", ")}.`,
      );
    }
    if (!properties.includes(name)) {
      const known = [...new Set(properties)].join(", ");
      throw new UsageError(
        `--expect ${text}: "${name}" is not being checked; expected one of ${known}.`,
      );
    }
    expectations.set(name, verdict);
  }
  return expectations;
}

/** Adds `expected` to each result that has an expectation. */
export function applyExpectations<T extends PropertyResult>(
  results: readonly T[],
  expectations: Expectations,
): T[] {
  return results.map((result) => {
    const expected = expectations.get(result.property);
    return expected === undefined ? result : { ...result, expected };
  });
}

/** A property without an explicit expectation is expected to hold. */
export const isAsExpected = ({ verdict, expected }: PropertyResult): boolean =>
  verdict === (expected ?? "holds");

/** Returns 0 if all results are as expected, 3 if all the unexpected ones are unknown, and 1 otherwise. */
export function exitCodeOf(results: readonly PropertyResult[]): 0 | 1 | 3 {
  const unexpected = results.filter((result) => !isAsExpected(result));
  if (unexpected.length === 0) return 0;
  return unexpected.every(({ verdict }) => verdict === "unknown") ? 3 : 1;
}

/** Summarizes verdicts, such as "2 violated, 10 hold". */
export function summarizeVerdicts(results: readonly PropertyResult[]): string {
  const parts: string[] = [];
  for (const verdict of ["violated", "unknown", "holds"] as const) {
    const count = results.filter((result) => result.verdict === verdict).length;
    if (count > 0) parts.push(`${count} ${verdict === "holds" && count > 1 ? "hold" : verdict}`);
  }
  return parts.join(", ");
}
