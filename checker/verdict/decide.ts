/**
 * Adds up results to PASS, FAIL or UNKNOWN, for `check`, `test` and `replay`.
 *
 * FAIL means that a counterexample was confirmed. PASS means that every required search has finished, and that
 * none has found or suspected a violation. Anything else is UNKNOWN.
 *
 * Only this folder says PASS, and it has every rule that leads there from what the searches have found. Which
 * searches run is the suite's matter. The rules of a check apply in this order, and none can strengthen a claim:
 *
 *     decide-verdict.ts       what a search's conclusion means, given how much depends on it
 *     roles.ts                which results count, and when a proof spares other searches
 *     gaps.ts, coverage.ts    further results, for what all searches together have left out
 *     decide.ts               the answer
 *
 * For an adapter, real-code.ts takes the place of the first three.
 */

import { isAboutSafety, isError, isViolation, verdicts, type PropertyResult } from "./result.ts";

export type OverallVerdict = "pass" | "fail" | "unknown";

/**
 * @param named - The properties that the user has asked for by name. Each must have been put to the test.
 * @returns The answer, and the results that keep it from being a PASS, in their given order.
 */
export function decide<Result extends PropertyResult>(
  results: readonly Result[],
  named: readonly string[] = [],
): { answer: OverallVerdict; objections: Result[] } {
  const standing = results.filter((result) => !isOutranked(result, results));
  const objections = standing.filter((result) => preventsPass(result, named));
  if (objections.some(isViolation)) return { answer: "fail", objections };
  if (objections.length > 0) return { answer: "unknown", objections };

  // What has shown nothing must not pass either. An estimate counts only if it was asked for.
  const answers = standing.filter(
    ({ verdict, property }) => verdict !== "estimated" || named.includes(property),
  );
  if (answers.some(({ verdict }) => verdict !== "vacuous" && verdict !== "not checked"))
    return { answer: "pass", objections: [] };
  return { answer: "unknown", objections: answers.length > 0 ? answers : standing };
}

/** Tests whether another search has said more about the same property. Nothing outranks a doubt. */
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
      // Hardly any scenario exercises all the safety invariants, so only those that the user names must be.
      return !isAboutSafety(result) || named.includes(result.property);
    case "not checked":
      return named.includes(result.property) && result.cause !== "skipped";
    case "holds":
    case "estimated":
    case "none found":
      return false;
  }
}

/** Returns the answer to several questions. One FAIL outranks any UNKNOWN. */
export function combineVerdicts(answers: readonly OverallVerdict[]): OverallVerdict {
  if (answers.includes("fail")) return "fail";
  return answers.includes("unknown") ? "unknown" : "pass";
}

/** Returns the error that takes the place of an answer, as when a module has thrown. A violation outranks it. */
export function findPrevailingError<Result extends PropertyResult>(
  results: readonly Result[],
): Result | undefined {
  return results.some(isViolation) ? undefined : results.find(isError);
}
