/**
 * Combines the results of all searches into PASS, FAIL or UNKNOWN, for `check`, `test` and
 * `replay`.
 *
 * FAIL means that a counterexample was confirmed. PASS means that every required search has
 * finished, and that none has found or suspected a violation. Anything else is UNKNOWN. For
 * example, if ElectionSafety holds but the search for EventuallyStableLeader ran out of time, the
 * verdict is UNKNOWN.
 *
 * Every rule that leads from the findings to a PASS is in this folder, so that they can be reviewed
 * together. For `check`, they apply in this order, and none can strengthen a claim:
 *
 *     decide-verdict.ts       what one search's conclusion means, given how much depends on it
 *     roles.ts                which results count, and when a proof makes other searches unnecessary
 *     gaps.ts, coverage.ts    further results, for what no search has covered
 *     decide.ts               the overall verdict
 *
 * For `test` and `replay` of real code, real-code.ts takes the place of the first three.
 */

import { isAboutSafety, isError, isViolation, verdicts, type PropertyResult } from "./result.ts";

export type OverallVerdict = "pass" | "fail" | "unknown";

interface OverallDecision<Result> {
  readonly verdict: OverallVerdict;
  /** The results that prevent a PASS, in their given order. */
  readonly blockingResults: Result[];
}

/**
 * Decides the overall verdict of one check.
 *
 * @param named - The properties that the user has asked for by name. Each must have been exercised.
 */
export function decide<Result extends PropertyResult>(
  results: readonly Result[],
  named: readonly string[] = [],
): OverallDecision<Result> {
  const prevailing = results.filter((result) => !isOutranked(result, results));
  const blockingResults = prevailing.filter((result) => preventsPass(result, named));
  if (blockingResults.some(isViolation)) return { verdict: "fail", blockingResults };
  if (blockingResults.length > 0) return { verdict: "unknown", blockingResults };

  // Nothing prevents a PASS, but at least one result must also support it. An estimate does so only
  // if the user asked for that property.
  const counted = prevailing.filter(
    ({ verdict, property }) => verdict !== "estimated" || named.includes(property),
  );
  if (counted.some(({ verdict }) => verdict !== "vacuous" && verdict !== "not checked"))
    return { verdict: "pass", blockingResults: [] };
  return { verdict: "unknown", blockingResults: counted.length > 0 ? counted : prevailing };
}

/**
 * Tests whether another result for the same property takes precedence. An "unknown" is always kept.
 */
function isOutranked({ property, verdict }: PropertyResult, all: readonly PropertyResult[]) {
  if (verdict === "unknown") return false;
  const rank = verdicts.indexOf(verdict);
  return all.some((other) => other.property === property && verdicts.indexOf(other.verdict) < rank);
}

function preventsPass(result: PropertyResult, named: readonly string[]): boolean {
  switch (result.verdict) {
    case "violated":
    case "unknown":
      return true;
    case "vacuous":
      // Hardly any scenario exercises all the safety invariants, so one may be vacuous unless the
      // user has named it.
      return !isAboutSafety(result) || named.includes(result.property);
    case "not checked":
      return named.includes(result.property) && result.cause !== "skipped";
    case "holds":
    case "estimated":
    case "none found":
      return false;
  }
}

/** Combines the verdicts of several checks. One FAIL outranks any UNKNOWN. */
export function combineVerdicts(overallVerdicts: readonly OverallVerdict[]): OverallVerdict {
  if (overallVerdicts.includes("fail")) return "fail";
  return overallVerdicts.includes("unknown") ? "unknown" : "pass";
}

/**
 * Returns the error to report instead of a verdict, as when a module has thrown. A confirmed
 * violation takes precedence over any error.
 */
export function findPrevailingError<Result extends PropertyResult>(
  results: readonly Result[],
): Result | undefined {
  return results.some(isViolation) ? undefined : results.find(isError);
}
