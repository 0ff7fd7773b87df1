/** Lays out the summary of `quorate test` (real-code/report/summary) for the terminal. */

import { chunk, zip } from "es-toolkit";

import type { CoverageCount } from "#checker/real-code/report/summary/coverage.ts";
import type { SummarySections, TestSummary } from "#checker/real-code/report/summary/summary.ts";
import { wrapText } from "#traces/util/format.ts";
import { joinParagraphs } from "./layout.ts";
import { terminalColors } from "./terminal.ts";

const labelWidth = "  Random simulation  ".length;
const coverageColumns = 2;

export function formatTestSummary({ warnings, search, coverage, lists }: TestSummary): string[] {
  return joinParagraphs([
    ...warnings.map((warning) => wrapText(`Warning: ${warning}`, "", "")),
    addTitle("Search", formatLabeledRows(search)),
    addTitle("Coverage", formatCounts(coverage)),
    ...Object.entries(lists).map(([title, items]) => addTitle(title, items.flatMap(formatItem))),
  ]);
}

const addTitle = (title: string, lines: readonly string[]): string[] =>
  lines.length === 0 ? [] : [terminalColors.bold(title), ...lines];

const formatItem = (text: string): readonly string[] => wrapText(text, "  - ", "    ");

const formatLabeledRows = (rows: SummarySections): string[] =>
  Object.entries(rows).flatMap(([label, texts]) =>
    texts.flatMap((text, i) => {
      const margin = i === 0 ? `  ${label}` : "";
      return wrapText(text, margin.padEnd(labelWidth), " ".repeat(labelWidth));
    }),
  );

/**
 * Arranges the counts in columns, with the numbers aligned:
 *
 *     308 elections won     21 snapshots taken
 *      53 restarts         176 disk stalls
 */
function formatCounts(counts: readonly CoverageCount[]): string[] {
  if (counts.length === 0) return [];
  const columns = chunk(counts, Math.ceil(counts.length / coverageColumns)).map((column) => {
    const countWidth = Math.max(...column.map(({ count }) => count.length));
    const textWidth = Math.max(...column.map(({ label }) => label.length));
    return column.map(
      ({ count, label }) => `${count.padStart(countWidth)} ${label.padEnd(textWidth)}`,
    );
  });
  return zip(...columns).map((cells) => `  ${cells.join("    ")}`.trimEnd());
}
