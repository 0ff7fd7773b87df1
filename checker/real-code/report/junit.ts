/**
 * Turns the reports of `test` and `replay` into JUnit test cases, which most CI systems can display.
 *
 * `test` has one case for each property, and `replay` one for each saved run. A failing case holds the table
 * of its run and the command that replays it, since the reader may see nothing else. This file supplies the
 * text, and verdict/junit.ts decides which cases fail and writes the XML.
 */

import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { formatResultsAsJunit, type WordedResult } from "#checker/verdict/junit.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { listNamedProperties, listTestResults, type TestResult } from "./results.ts";
import { formatRunTable } from "./run-table.ts";
import type { ReplayReport, TestReport } from "./schema.ts";
import { describeKnown } from "./summary/known-failures.ts";
import { describeUnreachedGoal } from "./summary/not-reached.ts";
import {
  describeFailure,
  describeSearch,
  formatReplayCommand,
  stateTestHeadline,
} from "./wording.ts";

/** A random search never proves a property, so this is the best verdict that a case can have. */
const success = "none found";

/** @param runs - The run of each of the report's failures. */
export function formatTestJunit(report: TestReport, runs: readonly SavedRun[]): string {
  const [search, ...others] = listTestResults(report);
  const unreachedGoals = report.unreachedGoals?.map(describeUnreachedGoal) ?? [];
  const results = [
    {
      ...search!,
      message: `UNKNOWN: ${stateTestHeadline(report)}`,
      output: [describeSearch(report).join(" "), ...unreachedGoals].join("\n"),
    },
    ...others.map((result) => describeResult(result, report, runs)),
  ];
  const group = {
    label: "quorate test",
    success,
    named: listNamedProperties(report),
    results,
  } as const;
  return formatResultsAsJunit([group], Number(report.run["seconds"]));
}

function describeResult(
  result: TestResult,
  report: TestReport,
  runs: readonly SavedRun[],
): WordedResult {
  const { property, failure, reason } = result;
  const output =
    report.known
      ?.filter((each) => each.property === property)
      .map((each) => `Known: ${describeKnown(each)}`)
      .join("\n") ?? "";
  if (failure === undefined)
    return { ...result, output, message: reason ? `not checked, ${reason}` : "" };

  const position = report.failures.filter((each) => each.property === property).indexOf(failure);
  const title = position === 0 ? property : `${property} (${position + 1})`;
  const run = runs[report.failures.indexOf(failure)];
  return {
    ...result,
    title,
    output,
    ...describeFailingCase(failure, describeFailure(failure), run),
  };
}

/** @param runs - The failing run of each result that has one. */
export function formatReplayJunit(
  report: ReplayReport,
  runs: readonly (SavedRun | undefined)[],
): string {
  // Each file gets its own group. In a shared one, a failure would outrank other results of its property.
  const groups = report.results.map((result, i) => {
    const testCase = {
      ...result,
      property: result.property ?? "unreadable file",
      title: toPlainLine(result.file),
      ...describeFailingCase(result, result.reason, runs[i]),
    };
    return { label: "quorate replay", success, results: [testCase] } as const;
  });
  return formatResultsAsJunit(groups, Number(report.run["seconds"]));
}

function describeFailingCase(
  { verdict, file }: { verdict: string; file?: string },
  text: string,
  run: SavedRun | undefined,
): Pick<WordedResult, "message" | "details"> {
  const message = verdict === "unknown" ? `UNKNOWN: ${text}` : text;
  const paragraphs = [
    [message],
    run ? formatRunTable(run) : [],
    run?.errorOutput ?? [],
    file === undefined ? [] : [formatReplayCommand(file)],
  ];
  const details = paragraphs.filter(({ length }) => length > 0).map((lines) => lines.join("\n"));
  return { message, details: details.join("\n\n") };
}
