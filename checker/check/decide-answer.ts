/**
 * Decides the answer of a check from its results. This module is pure.
 *
 * FAIL means that the judge has confirmed a counterexample. PASS means that every required search has
 * finished, and that no search has found or suspected a violation. Anything else is UNKNOWN.
 *
 * It is the last of three steps, none of which can strengthen a claim. core/findings/conclusion.ts sums up
 * the methods of one task, decide-verdict.ts applies that task's policy, and this file adds up the tasks.
 */

import { compact, intersectionBy } from "es-toolkit";

import { findProperty } from "#checker/core/properties/properties.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { unmeasuredObject } from "./decide-verdict.ts";
import { describeBug, listFoundBugs } from "./known-bugs.ts";
import { isAboutOneScenario } from "./question.ts";
import {
  formatLocations,
  isAboutSafety,
  isError,
  isViolation,
  sortResults,
  verdicts,
  type Coverage,
  type Result,
  type Row,
  type Statement,
} from "./result.ts";

// The answer of a check

export type Answer = "pass" | "fail" | "unknown";

/** Returns the answer to one question, or the worst answer to several. */
export function decideAnswer(...rows: readonly Row[]): Answer {
  const culprits = compact(rows.map(findCulprit));
  if (culprits.length === 0) return "pass";
  return culprits.some(isViolation) ? "fail" : "unknown";
}

/**
 * Returns the error that the user gets in place of an answer, as when a module has thrown. A confirmed
 * violation among the results outranks it, but an error ends the tasks that follow it in the plan.
 */
export function findFatalError(...rows: readonly Row[]): UsageError | undefined {
  const [error] = listErrors(rows);
  if (error === undefined || decideAnswer(...rows) === "fail") return undefined;
  return new UsageError(...error.split("\n"));
}

export const listErrors = (rows: readonly Row[]): string[] =>
  rows.flatMap(({ results }) => results.filter(isError).map(({ reason }) => reason!));

/** Returns the result that best explains why a check does not pass, or undefined if it does. */
export const findCulprit = (row: Row): Result | undefined => listCulprits(row)[0];

/** Returns a result for each property that keeps a check from passing, the most important first. */
export function listCulprits({ question: { named }, results }: Row): Result[] {
  const ofProperties = sortResults(selectForEachProperty(results));
  const culprits = ofProperties.filter((result) => preventsPass(result, named));
  if (culprits.length > 0) return culprits;

  // A check that has shown nothing must not pass either. An estimate counts only if it was asked for.
  const answers = ofProperties.filter(
    ({ verdict, property }) => verdict !== "estimated" || named.includes(property),
  );
  const isEmpty = answers.every(
    ({ verdict }) => verdict === "vacuous" || verdict === "not checked",
  );
  return isEmpty ? answers : [];
}

/** Returns the result that stands for each property. One violation or doubt outweighs any "holds". */
export function selectForEachProperty(results: readonly Result[]): Result[] {
  const byProperty = Map.groupBy(results, ({ property }) => property);
  return [...byProperty.values()].map((all) => {
    const prevailing = verdicts.find((verdict) => all.some((each) => each.verdict === verdict));
    return sortResults(all.filter(({ verdict }) => verdict === prevailing))[0]!;
  });
}

function preventsPass(result: Result, named: readonly string[]): boolean {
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

/** Tests whether the results of a proof let a check pass without the fallbacks for that proof. */
export const subsumesFallbacks = (ofProof: readonly Result[]): boolean =>
  ofProof.every(({ verdict }) => verdict === "holds");

// The known bugs of a release

export const wholeCheck = {
  kind: "wholeCheck",
  id: "whole-check",
  where: "in the whole check",
} as const;

/**
 * Keeps a release from passing a suite that has merely missed one of its known bugs, as can happen with more
 * members or longer timers. A check of one scenario, or of other properties, claims nothing about that bug.
 *
 * @returns A result for each such bug.
 */
export function assessKnownBugs({ question, results }: Row): Result[] {
  if (isAboutOneScenario(question) || results.some(isViolation)) return [];
  return listFoundBugs(question.variant)
    .filter((bug) =>
      results.some((each) => each.property === bug.property && each.cause !== "skipped"),
    )
    .map((bug) => ({
      search: wholeCheck,
      property: bug.property,
      verdict: "unknown",
      reason: `this release ${describeBug(bug)}, and no search has found or ruled out a case of that`,
      cause: "suspicion",
    }));
}

// The coverage of a change

/** The property "the searches have run all of the change". Reports and JUnit list it like any other. */
export const codeCoverage = "CodeCoverage";

/**
 * Keeps a change from passing a check that never ran it. Suppose that a module has a handler for MsgSnap,
 * and no search ever sends a snapshot. "No violation found" would then clear code that never ran.
 *
 * @returns A result if the tasks have left out the change, or a part of it.
 */
export function assessCoverage(row: Row): Result[] {
  const { base } = row.question.variant;
  const measured = row.results.filter(({ coverage }) => coverage !== undefined);
  // A check that has ended early should say why, and not list the code that it had no time to run.
  if (base === undefined || measured.length === 0 || findCulprit(row) !== undefined) return [];

  // Only random faults try every kind of step, so only then must all code run while safety is tested.
  const ofSafety = measured.filter(testsSafety);
  const mustRunAll = ofSafety.some(({ coverage }) => coverage!.triesEveryStep);
  const coverages = (mustRunAll ? ofSafety : measured).map(({ coverage }) => coverage!);
  const search = wholeCheck;

  if (coverages.some(({ isExact }) => isExact) && !coverages.some(({ differs }) => differs)) {
    const differsElsewhere = measured.some(({ coverage }) => coverage!.differs);
    const steps = differsElsewhere ? "step that was checked for safety" : "checked step";
    const reason = `it behaved exactly as ${base.name} in every ${steps}`;
    return [{ search, property: codeCoverage, verdict: "unknown", reason }];
  }

  const unreached = listUnreached(coverages);
  if (unreached.length === 0) return [];
  const reason = `a statement, branch or operand at ${formatLocations(unreached)} never ran`;
  return [
    { search, property: codeCoverage, verdict: mustRunAll ? "unknown" : "not checked", reason },
  ];
}

/** Lists the statements that none of some tasks has run. */
export function listUnreached(coverages: readonly Coverage[]): readonly Statement[] {
  const [first = [], ...others] = coverages.map(({ unreached }) => unreached);
  return others.reduce((a, b) => intersectionBy(a, b, ({ id }) => id), first);
}

/** Stands for the coverage of a module that a script has passed as an object. It does not prevent a PASS. */
export const unmeasuredCoverage: Result = {
  search: wholeCheck,
  property: codeCoverage,
  verdict: "not checked",
  reason: unmeasuredObject,
};

function testsSafety({ property }: Result): boolean {
  const kind = findProperty(property)?.kind;
  return kind === "safety" || kind === "reads";
}
