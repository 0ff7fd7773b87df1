/** Formats the text report of `quorate validate` on etcd's logs. */

import type { LogValidationReport } from "#checker/reports/validation.ts";
import { formatList, formatWithThousandsSeparators, wrapText } from "#traces/util/format.ts";

/** Formats a sentence as a wrapped paragraph that starts with "Note:". */
export const formatReportNote = (note: string): string =>
  wrapText(`Note: ${note}.`, "", "  ", 79).join("\n");

const maxPrintedViolations = 5;

/**
 * Formats the conformance verdict and, if the logs do not conform, the first log line that the
 * model cannot produce.
 */
export function formatValidationReport(validation: LogValidationReport): string {
  const {
    verdict,
    variant,
    lines,
    firstImpossibleLine,
    nearMisses,
    violations,
    otherConformingVariants,
  } = validation;
  const condition = `if ${lines.missing === 1 ? "a line is" : `${formatWithThousandsSeparators(lines.missing)} lines are`} missing`;
  const headlines = {
    conforming: `The logs conform to ${variant}${lines.missing === 0 ? "" : ` ${condition}`}`,
    nonconforming: `The logs do not conform to ${variant}`,
    unknown: `It is unknown whether the logs conform to ${variant}`,
    unsupported: `The logs use a feature that validate does not support`,
  };
  const violated = formatList([...new Set(violations.map(({ invariant }) => invariant))]);
  const output = [
    violations.length > 0
      ? `The logs violate ${violated}.`
      : `${headlines[verdict]}: ${lines.matched} of ${lines.raft} Raft lines match.`,
  ];
  for (const { invariant, message, lines: cited } of violations.slice(0, maxPrintedViolations)) {
    output.push("", ...wrapText(`${invariant}: ${message}`, "", "  ", 79));
    for (const { member, file, line, text } of cited)
      output.push(`  ${member}, ${file}:${line}`, `    ${text}`);
  }
  if (violations.length > maxPrintedViolations)
    output.push("", `Use --format json to see all ${violations.length} violations.`);
  if (violations.length > 0 && firstImpossibleLine !== null) output.push("");
  if (firstImpossibleLine !== null) {
    const { member, file, line, text } = firstImpossibleLine;
    output.push(`First impossible line (${member}, ${file}:${line}):`, `  ${text}`);
    if (nearMisses.length > 0)
      output.push("Closest steps of the model, and why they do not match:");
    for (const { action, guard } of nearMisses)
      output.push(`  Step      ${action}`, `  Reason    ${guard}`);
    output.push(`No sequence of messages causes ${member} to log this line.`);
    output.push("Longest conforming prefix:");
    for (const { member, matchedLines, totalLines, lastLine } of validation.longestPrefix) {
      const end = lastLine === null ? "" : `, up to line ${lastLine}`;
      output.push(`  ${member}: ${matchedLines} of ${totalLines} lines${end}`);
    }
  }
  if (otherConformingVariants.length > 0) {
    const label = `${verdict === "conforming" ? "Other variants" : "Variants"} to which the logs conform`;
    output.push(...wrapText(`${label}: ${otherConformingVariants.join(", ")}.`, "", "  ", 79));
  }
  for (const note of validation.notes ?? []) output.push(formatReportNote(note));
  return output.join("\n");
}
