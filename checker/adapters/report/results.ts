/** Maps the report of a search to results, from which checker/answer decides between PASS, FAIL and UNKNOWN. */

import { propertyNames, type PropertyName } from "#checker/adapters/run/properties.ts";
import type { PropertyResult } from "#checker/answer/result.ts";
import type { ReportedFailure, TestReport } from "./schema.ts";

type Findings = Omit<TestReport, "answer">;

/** Why a search that has found nothing has not shown enough either. */
export type Doubt = "notBegun" | "endedEarly" | "noWrite" | "idleRestarts" | "cutRecovery";

export interface TestResult extends PropertyResult {
  readonly failure?: ReportedFailure;
}

/** The first result is about the search as a whole. A property has one for each of its failures. */
export function listTestResults(report: Findings): TestResult[] {
  const verdict = findDoubt(report) === null ? "none found" : "unknown";
  return [
    { property: "search", verdict },
    ...propertyNames.flatMap((name) => listResults(name, report)),
  ];
}

/** The properties that the user has asked for, and that must therefore have been checked. */
export const listNamedProperties = ({ maxRounds }: Findings): PropertyName[] =>
  maxRounds === undefined ? [] : ["ElectionRounds"];

export function findDoubt(report: Findings): Doubt | null {
  const { failures, runs, earlyEnd, exercised } = report;
  if (failures.length > 0) return null;
  if (runs === 0) return "notBegun";
  // A search that the user's own time limit has ended is a smaller sample, but as valid as any other.
  if (earlyEnd !== undefined && earlyEnd !== "time") return "endedEarly";
  if (exercised.writes === 0) return "noWrite";
  if (report.hasIdleRestarts) return "idleRestarts";
  return report.hasCutRecovery ? "cutRecovery" : null;
}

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
