/**
 * Keeps a check from passing if its searches have missed the very thing that it was about. Each
 * search may be fine by itself, so this adds a result for each such _gap_. For example:
 *
 *     check etcd-3.5.21 --members 5                 the searches are too small for a bug that the release has
 *     check etcd-3.6+no-fsync --scenario rejoin     no member loses power in rejoin
 *     check mine.mjs                                a branch of the module never runs (see coverage.ts)
 */

import { assessCoverage, codeCoverage, unmeasuredObject, type MeasuredResult } from "./coverage.ts";
import { decide } from "./decide.ts";
import { isViolation, type Gap, type PropertyResult } from "./result.ts";

/** What is known about a variant before it is searched. */
export interface Expectations {
  /** The reported bugs that it has. Each `description` completes "this release …". */
  readonly knownBugs: readonly { readonly property: string; readonly description: string }[];
  readonly givenRules: readonly GivenRule[];
  /**
   * For a modified variant: the name of its base, and whether it is a module whose code changes a
   * step.
   */
  readonly change?: { readonly base: string; readonly isInCode: boolean };
  /** Whether a script has passed the module as an object, so that nothing is known about its statements. */
  readonly isObject: boolean;
}

/** A rule that the user has given, in a check of single scenarios. */
export interface GivenRule {
  /** Whether it is a suffix, such as "+no-fsync", and not a part of a file. */
  readonly isSuffix: boolean;
  /**
   * A sentence that says why the rule cannot take effect in any of the scenarios. It is absent if
   * the rule can.
   */
  readonly idleReason?: string;
}

/** Returns a result for each gap that the given results leave. */
export function listGaps(
  results: readonly MeasuredResult[],
  named: readonly string[],
  expected: Expectations,
): Gap[] {
  const gaps = assessKnownBugs(results, expected);

  // Look for unexercised code only if the check would pass. One that has ended early should say
  // why, instead of listing all that it had no time to run.
  if (decide(results, named).verdict === "pass") {
    gaps.push(...assessGivenRules(expected));
    if (expected.change) gaps.push(...assessCoverage(results, expected.change.base));
  }

  if (expected.isObject)
    gaps.push({ property: codeCoverage, verdict: "not checked", reason: unmeasuredObject });
  return gaps;
}

/**
 * Returns an "unknown" for each known bug of the release that the searches did not find, since more
 * members or longer timers can hide it. A bug is ignored if its property was not checked.
 */
function assessKnownBugs(results: readonly PropertyResult[], { knownBugs }: Expectations): Gap[] {
  if (results.some(isViolation)) return [];
  return knownBugs
    .filter((bug) =>
      results.some((each) => each.property === bug.property && each.cause !== "skipped"),
    )
    .map(({ property, description }) => ({
      property,
      verdict: "unknown",
      reason: `this release ${description}, and no search has found or ruled out a case of that`,
      cause: "suspicion",
    }));
}

/**
 * Reports a rule that the user has given but that cannot take effect in the checked scenarios.
 *
 * A user who adds a suffix such as "+no-fsync" is asking about exactly that rule, so the verdict is
 * "unknown". A JSON variant, a module or a scenario file describes a whole library, and no scenario
 * tests all of its rules. There, the verdict is "unknown" only if no part of the change can take
 * effect.
 */
function assessGivenRules({ givenRules, change }: Expectations): Gap[] {
  const ineffective = givenRules.filter(({ idleReason }) => idleReason !== undefined);
  const ineffectiveSuffix = ineffective.find(({ isSuffix }) => isSuffix);
  const reason = (ineffectiveSuffix ?? ineffective[0])?.idleReason;
  if (reason === undefined) return [];

  const rulesFromFiles = givenRules.filter(({ isSuffix }) => !isSuffix);
  const isWholeChange = ineffective.length === rulesFromFiles.length && !change?.isInCode;
  const verdict = ineffectiveSuffix !== undefined || isWholeChange ? "unknown" : "not checked";
  return [{ property: codeCoverage, verdict, reason, cause: "idleRule" }];
}
