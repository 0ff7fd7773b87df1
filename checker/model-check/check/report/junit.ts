/**
 * Formats the results of a check as JUnit XML, with one test case for each property of each row.
 * The output of a case has a line for each scope of the JSON report:
 *
 *     anyState: holds (proof): 3 members; a delay of up to 1 tick; …
 *     scenario rejoin: holds (exhaustive): 3 members; zero message delay; …
 */

import { compact } from "es-toolkit";

import { formatCounterexampleTable } from "#checker/model-check/methods/counterexample-table.ts";
import { formatResultsAsJunit, type WordedResult } from "#checker/verdict/junit.ts";
import { isViolation } from "#checker/verdict/result.ts";
import {
  findPrimaryFailure,
  selectForEachProperty,
} from "#checker/model-check/check/primary-failure.ts";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import { endSentence } from "#traces/util/format.ts";
import { describeBaseFailure } from "./headline.ts";
import { summarizeRow } from "./json.ts";
import type { ScopeSummary } from "./schema.ts";
import { describeCell } from "./table.ts";

export function formatJunitReport(rows: readonly Row[], elapsedMs = 0): string {
  const groups = rows.map((row) => {
    const { label, named } = row.request;
    const { properties } = summarizeRow(row);
    const results = selectForEachProperty(row.results).map((result) => ({
      ...describeResult(result, row),
      output: properties[result.property]!.scopes.map(describeScope).join("\n"),
    }));
    return { label, named, results, success: "holds" } as const;
  });
  return formatResultsAsJunit(groups, elapsedMs / 1000);
}

function describeResult(result: Result, row: Row): WordedResult {
  const finding = compact([`${describeCell(result)} ${result.search.where}`, result.reason]).join(
    ": ",
  );
  const isPrimaryFailure = result === findPrimaryFailure(row);
  const baseNote = isPrimaryFailure ? describeBaseFailure(row, result) : "";
  const message = baseNote === "" ? finding : endSentence(finding) + baseNote;
  const events =
    isPrimaryFailure && isViolation(result) ? formatCounterexampleTable(result.trace) : [];
  const headline = `${row.request.label}, ${result.property}: ${finding}`;
  return { ...result, message, details: compact([headline, events.join("\n")]).join("\n\n") };
}

function describeScope({ kind, scenario, verdict, basis, worst, text }: ScopeSummary): string {
  const name = compact([kind, scenario]).join(" ");
  const details = compact([basis, worst !== undefined && `worst case ${worst}`]).join(", ");
  return compact([name, details === "" ? verdict : `${verdict} (${details})`, text]).join(": ");
}
