/**
 * Splits the report of a search into one result per property, which is the form that checker/verdict needs.
 *
 * For example, a search that confirms one stale read has "violated" for LinearizableReads, and "none found" or
 * "not checked" for the rest. The exit code and the JUnit cases both come from this list, so they agree.
 */

import { propertyNames, type PropertyName } from "#checker/real-code/run/properties.ts";
import { decideSearch } from "#checker/verdict/real-code.ts";
import type { PropertyResult } from "#checker/verdict/result.ts";
import type { ReportedFailure, TestReport } from "./schema.ts";

/** The report before its overall verdict has been decided. */
type UndecidedReport = Omit<TestReport, "answer">;

export interface TestResult extends PropertyResult {
  readonly failure?: ReportedFailure;
}

/** The first result is about the search as a whole. A property has one for each of its failures. */
export function listTestResults(report: UndecidedReport): TestResult[] {
  return [
    { property: "search", verdict: decideSearch(report) },
    ...propertyNames.flatMap((name) => listResults(name, report)),
  ];
}

/** The properties that the user has asked for, and that must therefore have been checked. */
export const listNamedProperties = ({ maxRounds }: UndecidedReport): PropertyName[] =>
  maxRounds === undefined ? [] : ["ElectionRounds"];

function listResults(
  property: PropertyName,
  { failures, checked, notChecked }: UndecidedReport,
): TestResult[] {
  const ownFailures = failures.filter((failure) => failure.property === property);
  if (ownFailures.length > 0)
    return ownFailures.map((failure) => ({ property, verdict: failure.verdict, failure }));
  if (checked.includes(property)) return [{ property, verdict: "none found" }];

  const gap = notChecked.find(({ names }) => names.includes(property));
  return gap === undefined ? [] : [{ property, verdict: "not checked", reason: gap.reason }];
}
