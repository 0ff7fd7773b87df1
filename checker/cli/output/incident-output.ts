/**
 * Formats the terminal output of `incident`. It has two parts, so that the user can read the
 * explanation while the slower checks of the mitigations run:
 *
 *     etcd 3.1.4: no stable leader for 13 s after mn-1 rejoined
 *     Not explained, Missing, Cause, Warning, Fix, What happened, the last lines, all outages
 *
 *     What would have helped, How to apply the fix, Checked, Assumed, Report, Trace
 */

import { basename } from "node:path";

import { compact } from "es-toolkit";

import type {
  IncidentReport,
  MitigationTable,
  Statement,
} from "#checker/analysis/incident/schema.ts";
import { upgradeGuideUrl } from "#checker/analysis/incident/wording/advice.ts";
import {
  listAllSteps,
  listCauses,
  listNumberedOutages,
} from "#checker/analysis/incident/wording/explanation.ts";
import { formatCitation } from "#checker/analysis/incident/wording/statement.ts";
import { recoveryGuideLink } from "#checker/analysis/incident/wording/unexplained.ts";
import { collectingAdvice } from "#checker/analysis/logs/parse/errors.ts";
import { toPlainLine } from "#traces/util/escape.ts";
import { wrapText } from "#traces/util/format.ts";
import { formatSections, joinParagraphs } from "./layout.ts";
import { formatTerminalTable } from "./table.ts";
import { terminalColors } from "./terminal.ts";

type Lines = readonly string[];

/** @param hasPage - Whether the report is also saved as HTML, to which this output can refer. */
export function formatExplanation(report: IncidentReport, hasPage = false): string {
  const { title, files, unexplained, gaps, warnings, fixes, steps, lastFacts } = report;
  const citeAll = (statements: readonly Statement[]) => statements.map((each) => cite(each, files));
  const outages = listNumberedOutages(report).map(({ text }) => text);

  // Someone whose logs were too long must not be told to give more.
  const advice = report.droppedLines > 0 ? [] : [collectingAdvice];
  const pointer = leavesStepsToPage(report, hasPage)
    ? "Follow the report's steps, since a restart can cause another outage."
    : "The steps are below.";
  const summary = {
    Missing: gaps.length === 0 ? [] : [...abridge(citeAll(gaps)), ...advice],
    Cause: citeAll(listCauses(report)),
    Warning: citeAll(warnings),
    // The fix must not be followed without its steps.
    Fix: steps.length === 0 ? fixes : [...fixes, pointer],
  };
  return joinBlocks([
    wrapText(title, "", "  ").map((line) => terminalColors.bold(line)),
    formatItems("Not explained", citeAll(unexplained)),
    unexplained.length === 0
      ? []
      : [...wrapText(recoveryGuideLink.text, "", ""), recoveryGuideLink.url],
    ...formatLabeled(summary),
    formatPhases(report),
    formatItems("What each member logged last", citeAll(lastFacts)),
    formatItems("All outages (choose one with --outage N)", outages),
  ]);
}

/** Formats the results of the model, and the steps to the fix. It is empty if there are neither. */
export function formatModelResults(report: IncidentReport, hasPage = false): string {
  const { match, assumed, remedies: mitigations, files } = report;
  const steps = leavesStepsToPage(report, hasPage) ? [] : formatSteps(listAllSteps(report));
  if (match === null) return joinBlocks([steps]);

  const advice = { Warning: compact([mitigations?.warning]), Fix: compact([mitigations?.fix]) };
  const grounds = {
    Checked: [...(mitigations?.checked ?? []), cite(match, files)],
    Assumed: compact([[...assumed, ...(mitigations?.assumed ?? [])].join(" ")]),
  };
  return joinBlocks([
    mitigations === null ? [] : formatMitigations(mitigations),
    formatSections(advice),
    steps,
    formatSections(grounds),
  ]);
}

/**
 * Tests whether to print the steps only in the HTML report. An upgrade has many steps and is not
 * urgent, so they should not crowd out the explanation.
 */
const leavesStepsToPage = ({ steps }: IncidentReport, hasPage: boolean): boolean =>
  hasPage && steps.some((step) => step.includes(upgradeGuideUrl));

/** Unlike the other lists, this one is never abridged. */
function formatSteps(steps: readonly string[]): Lines {
  if (steps.length === 0) return [];
  return [
    terminalColors.bold("How to apply the fix"),
    ...steps.flatMap((step, i) => wrapAfter(`  ${i + 1}. `, step)),
  ];
}

function cite(statement: Statement, files: readonly string[]): string {
  if (statement.lines.length === 0) return statement.text;
  return `${statement.text} [${formatCitation(statement, files)}]`;
}

/** With a single file, the heading names it, so that each citation need not. */
function formatPhases({ story, files }: IncidentReport): Lines {
  if (story.length === 0) return [];
  const source = files.length === 1 ? ` (citing ${toPlainLine(basename(files[0]!))})` : "";
  const timeWidth = Math.max(...story.map(({ time }) => time?.length ?? 0));

  const lines = abridge(story).flatMap((phase) => {
    if (typeof phase === "string") return `  ${phase}`;
    const text = `${phase.text} [${formatCitation(phase, files)}]`;
    return wrapAfter(`  ${(phase.time ?? "").padEnd(timeWidth)}  `, text);
  });
  return [terminalColors.bold("What happened") + source, ...lines];
}

function formatMitigations({ rows, chance }: MitigationTable): Lines {
  const [meanTitle, p99Title] = ["mean outage", "99th percentile"];
  const table = formatTerminalTable({
    head: ["What would have helped", "worst case", meanTitle, p99Title],
    rows: rows.map(({ label, worstCase, verdict, mean, p99 }) => [
      `  ${label}  `,
      { text: worstCase, verdict },
      (mean ?? "").padStart(meanTitle.length),
      (p99 ?? "").padStart(p99Title.length),
    ]),
  });
  return chance === null ? table : [...table, "", ...wrapText(chance, "  ", "  ")];
}

/** Returns a block for each label that has paragraphs. All are indented alike. */
function formatLabeled(paragraphsByLabel: Readonly<Record<string, readonly string[]>>): Lines[] {
  const entries = Object.entries(paragraphsByLabel).filter(([, texts]) => texts.length > 0);
  const indent = " ".repeat(2 + Math.max(0, ...entries.map(([label]) => label.length)));
  return entries.map(([label, texts]) => {
    const [first, ...rest] = texts.flatMap((text) => wrapAfter(indent, text));
    return [terminalColors.bold(label) + first!.slice(label.length), ...rest];
  });
}

function formatItems(heading: string, texts: readonly string[]): Lines {
  if (texts.length === 0) return [];
  return [
    terminalColors.bold(heading),
    ...abridge(texts).flatMap((text) => wrapText(text, "  ", "    ")),
  ];
}

const shownItems = { first: 4, last: 2 };

/** Replaces the middle of a long list by a remark. The report has all of it. */
function abridge<Item>(items: readonly Item[]): readonly (Item | string)[] {
  const omitted = items.length - shownItems.first - shownItems.last;
  if (omitted < 2) return items;
  return [
    ...items.slice(0, shownItems.first),
    `(${omitted} more in the report)`,
    ...items.slice(-shownItems.last),
  ];
}

/** Wraps a text with a hanging indent. A citation such as "[line 298]" is kept in one piece. */
function wrapAfter(prefix: string, text: string): Lines {
  const joined = text.replaceAll(/(?<=\[lines?) /g, "_");
  const lines = wrapText(joined, prefix, " ".repeat(prefix.length));
  return lines.map((line) => line.replaceAll(/(?<=\[lines?)_/g, " "));
}

const joinBlocks = (blocks: readonly Lines[]): string => joinParagraphs(blocks).join("\n");
