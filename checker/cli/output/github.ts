/** Formats the report of `quorate check` as GitHub Actions annotations. */

import { stripVTControlCharacters } from "node:util";

import type { CheckReport } from "#checker/reports/check-schema.ts";
import { formatTaskBounds } from "./bounds.ts";
import { joinResults, type TaskResult } from "#checker/plan/task-result.ts";
import { formatCheckReport } from "./check-report.ts";
import { describeResult } from "./result-text.ts";
import { quorateVersion } from "#traces/util/version.ts";

/**
 * Returns an error annotation for each violation, a warning for each other verdict that keeps the
 * check from passing, and a warning at each statement that never ran. These are followed by a notice
 * with the text report, less its counterexample, and the full bounds.
 */
export function formatGithubAnnotations(report: CheckReport): string {
  const obstacles = joinResults(report).filter(({ preventsPass }) => preventsPass);
  const paragraphs = [
    formatCheckReport(report, () => undefined, false),
    ...formatTaskBounds(report),
    [`quorate ${quorateVersion}`],
  ];
  const notice = stripVTControlCharacters(paragraphs.map((lines) => lines.join("\n")).join("\n\n"));
  const unreached = report.tasks.flatMap((task) => task.unreached ?? []);
  return [
    ...obstacles.map(formatAnnotation),
    ...unreached.map(
      ({ file, line }) =>
        `::warning file=${escapeProperty(file)},line=${line},title=quorate::No exhaustive search or proof executed this statement.`,
    ),
    `::notice title=quorate::${escapeData(notice)}`,
  ].join("\n");
}

function formatAnnotation(result: TaskResult): string {
  const { variant, scope, property, verdict, reason, trace } = result;
  const lines = [`${property}: ${describeResult(result)}`];
  if (reason !== undefined) lines.push(reason);
  if (trace !== undefined) lines.push(`trace: ${trace}`);
  const title = escapeProperty(`quorate: ${property} ${verdict} (${variant}, ${scope})`);
  return `::${verdict === "violated" ? "error" : "warning"} title=${title}::${escapeData(lines.join("\n"))}`;
}

const escapeData = (text: string): string =>
  text.replaceAll("%", "%25").replaceAll("\r", "%0D").replaceAll("\n", "%0A");

/** Escapes commas and colons too, because either would end the value. */
const escapeProperty = (text: string): string =>
  escapeData(text).replaceAll(":", "%3A").replaceAll(",", "%2C");
