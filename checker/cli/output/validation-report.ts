/**
 * Formats the terminal output of `quorate validate` on etcd's logs: the verdict, each violation with
 * the lines that prove it, and the list of invariants that were checked.
 */

import type { LogValidationReport } from "#traces/format/validation-report.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { formatCountWithNoun, formatList, wrapText } from "#traces/util/format.ts";

/** Formats a sentence as a wrapped paragraph that starts with "Note:". */
export const formatReportNote = (note: string): string =>
  wrapText(`Note: ${note}.`, "", "  ", 79).join("\n");

const maxPrintedViolations = 5;

/** Formats the verdict, each violation with its lines, and what was checked. */
export function formatValidationReport(validation: LogValidationReport): string {
  const { verdict, invariants, lines, violations, notes } = validation;
  const headlines = {
    consistent: `The logs violate none of ${invariants.length} invariants of Raft.`,
    violated: `The logs violate ${formatList([...new Set(violations.map(({ invariant }) => invariant))])}.`,
    unknown: "It is unknown whether the logs violate an invariant of Raft.",
  };
  const output = [headlines[verdict]];
  for (const { invariant, message, lines: cited } of violations.slice(0, maxPrintedViolations)) {
    output.push("", ...wrapText(toPlainLine(`${invariant}: ${message}`), "", "  ", 79));
    for (const { member, file, line, text } of cited)
      output.push(`  ${toPlainLine(`${member}, ${file}`)}:${line}`, `    ${toPlainLine(text)}`);
  }
  if (violations.length > maxPrintedViolations)
    output.push("", `Use --format json to see all ${violations.length} violations.`);
  const scope = `Checked on ${formatCountWithNoun(lines, "line")}: ${invariants.join(", ")}. The lines were not matched with the model; "quorate incident" does that.`;
  return [...output, ...notes.map(formatReportNote), "", ...wrapText(scope, "", "  ", 79)].join(
    "\n",
  );
}
