/**
 * Keeps a check from passing what none of its searches has put to the test:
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
  /** For a change: the name of its base, and whether it is a module whose code changes a step. */
  readonly change?: { readonly base: string; readonly isInCode: boolean };
  /** Whether a script has passed the module as an object, so that nothing is known about its statements. */
  readonly isObject: boolean;
}

/** A rule that the user has given, in a check of single scenarios. */
export interface GivenRule {
  /** Whether it is a suffix, such as "+no-fsync", and not a part of a file. */
  readonly isSuffix: boolean;
  /** If no scenario has what the rule needs to take effect, a sentence that says so. */
  readonly idleReason?: string;
}

/** Returns a result for each thing that the given results have left out. */
export function listGaps(
  results: readonly MeasuredResult[],
  named: readonly string[],
  expected: Expectations,
): Gap[] {
  const gaps = assessKnownBugs(results, expected);

  // A check that has ended early should say why, and not list all that it had no time to run.
  if (decide(results, named).answer === "pass") {
    gaps.push(...assessGivenRules(expected));
    if (expected.change) gaps.push(...assessCoverage(results, expected.change.base));
  }

  if (expected.isObject)
    gaps.push({ property: codeCoverage, verdict: "not checked", reason: unmeasuredObject });
  return gaps;
}

/** More members or longer timers can hide a known bug. A check of other properties claims nothing about it. */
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
 * A suffix is a question by itself, so each must be tested. A JSON variant, a module and a scenario file describe
 * a whole library or release, of which no scenario tests every rule. They are UNKNOWN only if nothing else is left.
 */
function assessGivenRules({ givenRules, change }: Expectations): Gap[] {
  const idle = givenRules.filter(({ idleReason }) => idleReason !== undefined);
  const idleSuffix = idle.find(({ isSuffix }) => isSuffix);
  const reason = (idleSuffix ?? idle[0])?.idleReason;
  if (reason === undefined) return [];

  const described = givenRules.filter(({ isSuffix }) => !isSuffix);
  const isWholeChange = idle.length === described.length && !change?.isInCode;
  const verdict = idleSuffix !== undefined || isWholeChange ? "unknown" : "not checked";
  return [{ property: codeCoverage, verdict, reason, cause: "idleRule" }];
}
