/** Formats the report of `quorate check` as GitHub Actions annotations. */

import type { CheckReport } from "../../../traces/format/documents.ts";
import { formatScopeBounds } from "./bounds.ts";
import { listUnexpectedResults, isInconclusiveVerdict } from "../../check/verdict.ts";
import { summarizeVerdicts } from "../../check/expectations.ts";
import { summarizeCheck, type ScopedResult } from "../../check/summary.ts";
import { explainVerdict } from "./headline.ts";
import { describeResult } from "./result-text.ts";

/**
 * Returns an error annotation for each unexpected verdict, or a warning if the verdict is unknown
 * or vacuous, and a warning at each statement that never ran. These are followed by a notice
 * with the answer, the totals and the bounds.
 */
export function formatGithubAnnotations(report: CheckReport): string {
  const summary = summarizeCheck(report);
  const { results } = summary;
  const unexpected = listUnexpectedResults(results);
  const totals = `Properties: ${summarizeVerdicts(results)}. Unexpected verdicts: ${unexpected.length}.`;
  const answer = `${summary.verdict.toUpperCase()}  ${explainVerdict(summary)}`;
  const notice = [
    answer,
    totals,
    ...formatScopeBounds(report).map((lines) => lines.join("\n")),
  ].join("\n\n");
  return [
    ...unexpected.map(formatAnnotation),
    ...report.checks
      .flatMap(({ unreached = [] }) => unreached)
      .map(
        ({ file, line }) =>
          `::warning file=${escapeProperty(file)},line=${line},title=quorate::No exhaustive search or proof executed this statement.`,
      ),
    `::notice title=quorate::${escapeData(notice)}`,
  ].join("\n");
}

function formatAnnotation(result: ScopedResult): string {
  const { variant, scope, property, verdict, reason, trace } = result;
  const lines = [`${property}: ${describeResult(result)}`];
  if (reason !== undefined) lines.push(reason);
  if (trace !== undefined) lines.push(`trace: ${trace}`);
  const title = escapeProperty(`quorate: ${property} ${verdict} (${variant}, ${scope})`);
  return `::${isInconclusiveVerdict(verdict) ? "warning" : "error"} title=${title}::${escapeData(lines.join("\n"))}`;
}

const escapeData = (text: string): string =>
  text.replaceAll("%", "%25").replaceAll("\r", "%0D").replaceAll("\n", "%0A");

/** Escapes commas and colons too, because either would end the value. */
const escapeProperty = (text: string): string =>
  escapeData(text).replaceAll(":", "%3A").replaceAll(",", "%2C");
