/** Formats the report of `quorate check` as GitHub Actions annotations. */

import type { CheckReport, PropertyResult } from "../../../traces/format/documents.ts";
import { formatScopeBounds } from "./bounds.ts";
import {
  listUnexpectedResults,
  summarizeVerdicts,
  isInconclusiveVerdict,
} from "../../check/expectations.ts";

/**
 * Returns an error annotation for each unexpected verdict, or a warning if the verdict is unknown
 * or vacuous. These are followed by a notice with the totals and the bounds.
 */
export function formatGithubAnnotations(report: CheckReport): string {
  const { results } = report;
  const unexpected = listUnexpectedResults(results);
  const totals = `Properties: ${summarizeVerdicts(results)}. Unexpected verdicts: ${unexpected.length}.`;
  const notice = [totals, ...formatScopeBounds(report).map((lines) => lines.join("\n"))].join(
    "\n\n",
  );
  return [
    ...unexpected.map(formatAnnotation),
    `::notice title=quorate::${escapeData(notice)}`,
  ].join("\n");
}

function formatAnnotation({
  variant,
  scope,
  property,
  verdict,
  reason,
  expected,
  trace,
}: PropertyResult): string {
  const lines = [`${property}: ${verdict}`];
  if (reason !== undefined) lines.push(reason);
  if (expected !== undefined) lines.push(`expected verdict: ${expected}`);
  if (trace !== undefined) lines.push(`trace: ${trace}`);
  // Escape commas and colons too, because either would end the title.
  const title = escapeData(`quorate: ${property} ${verdict} (${variant}, ${scope})`)
    .replaceAll(":", "%3A")
    .replaceAll(",", "%2C");
  return `::${isInconclusiveVerdict(verdict) ? "warning" : "error"} title=${title}::${escapeData(lines.join("\n"))}`;
}

const escapeData = (text: string): string =>
  text.replaceAll("%", "%25").replaceAll("\r", "%0D").replaceAll("\n", "%0A");
