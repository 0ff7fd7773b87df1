/**
 * Defines the results that model checking and the testing of real code both produce. Each is a
 * verdict about one property, and a property has one result for each search:
 *
 *     ElectionSafety          none found
 *     ElectionSafety          holds
 *     EventuallyStableLeader  unknown      the search reached the time limit
 *
 * decide.ts combines them into PASS, FAIL or UNKNOWN. A tool may add fields, such as a trace or the
 * name of a search, but the overall verdict depends only on those defined here.
 */

import type { StopReason } from "#checker/core/explore/limits.ts";
import { findInvariant } from "#checker/core/properties/properties.ts";

export interface PropertyResult {
  readonly property: string;
  readonly verdict: Verdict;
  /** Why the verdict is not "holds". It is only ever printed. */
  readonly reason?: string;
  readonly cause?: ResultCause;
}

/** A result that says why something was not decided. */
export interface Gap extends PropertyResult {
  readonly verdict: "unknown" | "not checked";
  readonly reason: string;
}

/**
 * The verdicts, in order of precedence. If a property has several results, the first of these
 * represents them all.
 */
export const verdicts = [
  // The judge, or a replay of real code, has confirmed a counterexample.
  "violated",
  // A required search did not decide the property, or a violation is suspected.
  "unknown",
  // A proof or a complete search has covered every execution within the bounds.
  "holds",
  // A simulation has measured it.
  "estimated",
  // A search was complete, but none of its executions exercises the property.
  "vacuous",
  // A search has done all that it was meant to, but could not have ruled out a violation.
  "none found",
  // The search shows nothing about it, and does not have to.
  "not checked",
] as const;
export type Verdict = (typeof verdicts)[number];

/**
 * Why a property was not decided, for the cases that code needs to tell apart. `reason` has the
 * text for the user.
 */
export type ResultCause =
  | StopReason
  // There are signs of a violation, but no counterexample.
  | "suspicion"
  // A user's code has thrown, hung, or broken its contract. Or Redis has failed.
  | "error"
  // A bug in quorate has ended the search.
  | "crash"
  // A rule that the user has given has had no effect.
  | "idleRule"
  | "skipped";

export const isViolation = <Result extends PropertyResult>(
  result: Result,
): result is Result & { verdict: "violated" } => result.verdict === "violated";

export const isError = ({ cause }: Pick<PropertyResult, "cause">): boolean =>
  cause === "error" || cause === "crash";

export const isAboutSafety = ({ property }: Pick<PropertyResult, "property">): boolean =>
  findInvariant(property)?.kind === "safety";
