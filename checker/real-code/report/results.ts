/** Maps the report of a search to results, from which checker/verdict decides between PASS, FAIL and UNKNOWN. */

import { propertyNames, type PropertyName } from "#checker/real-code/run/properties.ts";
import { decideSearch } from "#checker/verdict/real-code.ts";
import type { PropertyResult } from "#checker/verdict/result.ts";
import type { ReportedFailure, TestReport } from "./schema.ts";

type Findings = Omit<TestReport, "answer">;

export interface TestResult extends PropertyResult {
  readonly failure?: ReportedFailure;
}

/** The first result is about the search as a whole. A property has one for each of its failures. */
export function listTestResults(report: Findings): TestResult[] {
  return [
    { property: "search", verdict: decideSearch(report) },
    ...propertyNames.flatMap((name) => listResults(name, report)),
  ];
}

/** The properties that the user has asked for, and that must therefore have been checked. */
export const listNamedProperties = ({ maxRounds }: Findings): PropertyName[] =>
  maxRounds === undefined ? [] : ["ElectionRounds"];

function listResults(
  property: PropertyName,
  { failures, checked, notChecked }: Findings,
): TestResult[] {
  const own = failures.filter((failure) => failure.property === property);
  if (own.length > 0)
    return own.map((failure) => ({ property, verdict: failure.verdict, failure }));
  if (checked.includes(property)) return [{ property, verdict: "none found" }];

  const gap = notChecked.find(({ names }) => names.includes(property));
  return gap === undefined ? [] : [{ property, verdict: "not checked", reason: gap.reason }];
}
