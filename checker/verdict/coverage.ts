/**
 * Keeps a modified variant from passing a check that never ran the modification. Suppose that a
 * module has a handler for MsgSnap, and no search ever sends a snapshot. "No violation found" would
 * then seem to vouch for code that never ran.
 *
 * `assessCoverage` applies that rule to a whole check, and `rejectPartialProof` to a single proof.
 */

import { intersectionBy, uniq } from "es-toolkit";

import { coversScope } from "#checker/core/findings/finding.ts";
import type { MethodOutcome } from "#checker/core/findings/method.ts";
import type { MethodKind } from "#checker/core/findings/search-statistics.ts";
import { findProperty } from "#checker/core/properties/properties.ts";
import { formatList } from "#traces/util/format.ts";
import type { Gap, PropertyResult } from "./result.ts";

/** The name under which reports list a lack of coverage, as if it were a property. */
export const codeCoverage = "CodeCoverage";

/** How much of a modified variant one task has exercised. */
export interface Coverage {
  /** The module's statements that no random search, and no complete search, has run. */
  readonly unreached: readonly MeasuredStatement[];
  /** Whether some step had another result than that of the variant's base. */
  readonly differs: boolean;
  /**
   * Whether every step was compared with the base. A module's steps always are. Those of a JSON
   * variant are compared only in random searches.
   */
  readonly isExact: boolean;
  /** Whether the task could take every kind of step. Only a search with random faults can. */
  readonly triesEveryStep: boolean;
  /**
   * Whether the task ran only a few executions from a state that no other search has, such as a
   * follower that is far behind. Code that only such a task has run does not count as searched.
   */
  readonly isGlimpse?: boolean;
}

export interface MeasuredStatement {
  readonly id: number;
  /** As in "mine.mjs:7". Several statements can share a line. */
  readonly location: string;
  /**
   * Whether a check may pass without running the statement. A proof must still run it (see
   * `ModuleStatement`).
   */
  readonly isExempt: boolean;
}

const formatLocations = (statements: readonly MeasuredStatement[]): string =>
  formatList(uniq(statements.map(({ location }) => location)));

// A whole check

export interface MeasuredResult extends PropertyResult {
  readonly coverage?: Coverage;
}

/**
 * Returns a result if the searches never exercised a variant's modification, or missed a part of
 * its code. Returns an empty list if the coverage is sufficient.
 *
 * @param base - The name of the variant that it modifies.
 */
export function assessCoverage(results: readonly MeasuredResult[], base: string): Gap[] {
  const measured = results.filter(({ coverage }) => coverage !== undefined);
  if (measured.length === 0) return [];

  // A search with random faults can reach any code, so if there is one, all code must have run
  // while safety was being tested. A check of single scenarios cannot, so its unreached code is
  // only reported as "not checked".
  const safetyResults = measured.filter(testsSafety);
  const mustRunAll = safetyResults.some(({ coverage }) => coverage!.triesEveryStep);
  const coverages = (mustRunAll ? safetyResults : measured).map(({ coverage }) => coverage!);

  if (coverages.some(({ isExact }) => isExact) && !coverages.some(({ differs }) => differs)) {
    const differsElsewhere = measured.some(({ coverage }) => coverage!.differs);
    const steps = differsElsewhere ? "step that was checked for safety" : "checked step";
    const reason = `it behaved exactly as ${base} in every ${steps}`;
    return [{ property: codeCoverage, verdict: "unknown", reason }];
  }

  const verdict = mustRunAll ? "unknown" : "not checked";
  const unreached = listUnreached(coverages);
  if (unreached.length > 0) {
    const reason = `a statement, branch or operand at ${formatLocations(unreached)} never ran`;
    return [{ property: codeCoverage, verdict, reason }];
  }

  const unsearched = listUnreached(coverages.filter(({ isGlimpse }) => !isGlimpse));
  if (unsearched.length === 0) return [];
  const reason = `the code at ${formatLocations(unsearched)} runs only while a member is far behind, and no search has covered that`;
  return [{ property: codeCoverage, verdict, reason }];
}

/** Lists the statements that are unreached in every one of the coverages. */
export function listUnreached(coverages: readonly Coverage[]): readonly MeasuredStatement[] {
  const [first = [], ...rest] = coverages.map(({ unreached }) => unreached);
  return rest.reduce((a, b) => intersectionBy(a, b, ({ id }) => id), first);
}

function testsSafety({ property }: PropertyResult): boolean {
  const kind = findProperty(property)?.kind;
  return kind === "safety" || kind === "reads";
}

// A proof

/** One run of a method on a modified variant (see check/coverage.ts). */
export interface MeasuredRun {
  readonly kind: MethodKind;
  readonly outcome: MethodOutcome;
  readonly unreached: readonly MeasuredStatement[];
  /** Whether the change is a module, and has acted like its base in this run, apart from its log lines. */
  readonly missesChange: boolean;
  /** Whether a script has passed the module as an object, so that nothing is known about its statements. */
  readonly isObject: boolean;
}

export const unmeasuredObject =
  "a module that is passed as an object has no source, so its coverage cannot be measured; pass its path";

/**
 * Turns a successful proof into a failed one if it has not run all of a module's code, or never saw
 * the module differ from its base. A proof works on an abstraction, which may lack the very step
 * that the module changes. Any other outcome is returned unchanged.
 */
export function rejectPartialProof(run: MeasuredRun): MethodOutcome {
  const { kind, outcome } = run;
  const failure = describeCoverageGap(run);
  if (kind !== "proof" || failure === null || !outcome.findings.some(coversScope)) return outcome;

  const findings = outcome.findings.filter((finding) => !coversScope(finding));
  return { findings, searches: [{ states: 0, stopReason: null, failure, failureKind: "partial" }] };
}

function describeCoverageGap({ isObject, unreached, missesChange }: MeasuredRun): string | null {
  if (isObject) return unmeasuredObject;
  if (unreached.length > 0) return `it never ran the code at ${formatLocations(unreached)}`;
  return missesChange ? "the module acted like its base in all of its steps" : null;
}
