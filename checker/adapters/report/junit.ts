/** Writes the report of a search as JUnit XML, with a case for each property and for each further failure. */

import type { SavedRun } from "#checker/adapters/failures/saved-run.ts";
import { propertyNames } from "#checker/adapters/run/properties.ts";
import { formatJunit, type JunitCase } from "#traces/save/junit.ts";
import { formatRunTable } from "./run-table.ts";
import type { TestReport } from "./schema.ts";
import { describeFailure, describeSearch, formatReplayCommand, stateHeadline } from "./wording.ts";

const classname = "quorate test";

/** @param runs - The run of each of the report's failures. */
export function formatTestJunit(report: TestReport, runs: readonly SavedRun[]): string {
  const search: JunitCase = {
    classname,
    name: "search",
    output: describeSearch(report).join(" "),
    // A CI must not show green for a command that has ended with UNKNOWN.
    outcome:
      report.answer === "unknown" && runs.length === 0
        ? { kind: "failure", message: `UNKNOWN: ${stateHeadline(report)}` }
        : undefined,
  };
  const cases = [search, ...propertyNames.flatMap((name) => listCases(name, report, runs))];
  return formatJunit([{ name: "quorate", seconds: Number(report.run["seconds"]), cases }]);
}

function listCases(property: string, report: TestReport, runs: readonly SavedRun[]): JunitCase[] {
  const gap = report.notChecked.find(({ names }) => names.includes(property));
  if (gap !== undefined) {
    const message = `not checked, ${gap.reason}`;
    return [{ classname, name: property, outcome: { kind: "skipped", message } }];
  }

  const own = report.failures.filter((failure) => failure.property === property);
  if (own.length === 0)
    return report.checked.some((name) => name === property) ? [{ classname, name: property }] : [];

  return own.map((failure, i) => {
    const run = runs[report.failures.indexOf(failure)]!;
    const repeat = failure.file ? ["", formatReplayCommand(failure.file)] : [];
    const prefix = failure.verdict === "unknown" ? "UNKNOWN: " : "";
    const message = prefix + describeFailure(failure);
    const details = [
      message,
      "",
      ...formatRunTable(run),
      "",
      ...(run.errorOutput ?? []),
      ...repeat,
    ].join("\n");
    const name = i === 0 ? property : `${property} (${i + 1})`;
    return { classname, name, outcome: { kind: "failure", message, details } };
  });
}
