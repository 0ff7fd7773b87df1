/** Compares verdicts with `--expect`. */

import type { PropertyResult, Verdict } from "../../traces/format/documents.ts";
import { UsageError } from "../usage-error.ts";
import { hasExpectedVerdict } from "./verdict.ts";

export type ExpectedVerdicts = ReadonlyMap<string, Verdict>;

const verdicts: readonly Verdict[] = ["holds", "violated", "unknown", "vacuous", "estimated"];

/**
 * Parses `--expect` values of the form `NAME=VERDICT`.
 *
 * @throws UsageError if a value is malformed or names a property that is not being checked.
 */
export function parseExpectedVerdicts(
  values: readonly string[],
  properties: readonly string[],
): ExpectedVerdicts {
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
        `--expect ${text}: "${name}" is not one of the checked properties; expected one of ${known}.`,
      );
    }
    const earlier = expectations.get(name) ?? verdict;
    if (earlier !== verdict)
      throw new UsageError(`--expect ${text} conflicts with --expect ${name}=${earlier}.`);
    expectations.set(name, verdict);
  }
  return expectations;
}

/**
 * Adds `expected` to the results that have an expectation. If a property has the expected verdict
 * in one scope, the others are judged as usual. An optional result gets it only if no other result
 * about its property can meet it.
 */
export function attachExpectedVerdicts<T extends PropertyResult>(
  results: readonly T[],
  expectations: ExpectedVerdicts,
): T[] {
  return results.map((result) => {
    const expected = expectations.get(result.property);
    const required = results.filter(
      ({ variant, property, optional }) =>
        variant === result.variant && property === result.property && !optional,
    );
    if (expected === undefined || (result.optional && required.length > 0)) return result;
    const isMetElsewhere =
      result.verdict !== expected && required.some(({ verdict }) => verdict === expected);
    return isMetElsewhere && hasExpectedVerdict(result) ? result : { ...result, expected };
  });
}
