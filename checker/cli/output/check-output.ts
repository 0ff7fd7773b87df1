/**
 * Lays out the terminal output of a check. The wording comes from model-check/check/report, which
 * the HTML report shares.
 *
 *     PASS  keep-timer: no violation found.                              the headline
 *
 *                   Safety  StableLeader  …                              the table of the scenario
 *       etcd-3.4    holds   violated
 *       keep-timer  holds*  holds*
 *
 *       Random searches  none found  in 1.4 million steps …              the other searches
 *
 *     2,100,000 states and steps in 31 s. --verbose lists all bounds.    the size
 *
 * If there is a counterexample, or a run after which the cluster seemed stuck, it replaces the
 * other searches.
 */

import { join } from "node:path";

import { compact, dropWhile, sumBy, uniq, partition, zip } from "es-toolkit";

import { isAboutSafety } from "#checker/verdict/result.ts";
import { formatCounterexampleTable } from "#checker/model-check/methods/counterexample-table.ts";
import { stateHeadline, formatRowHeadline } from "#checker/model-check/check/report/headline.ts";
import { contrastRows } from "#checker/model-check/check/report/differences.ts";
import { findShownTrace, findStuckRun } from "#checker/model-check/check/report/files.ts";
import { buildOutageReport } from "#checker/model-check/check/report/outages.ts";
import type { SavedTraceFiles } from "#checker/model-check/check/report/saved-files.ts";
import {
  countStates,
  describeScenarioBounds,
  explainAssumptionMarker,
  introduceDefaultScenario,
  listDetails,
  listNotes,
  nameUnit,
  recommendDefaultCheck,
} from "#checker/model-check/check/report/remarks.ts";
import { listSearchLines } from "#checker/model-check/check/report/search-lines.ts";
import {
  coversOneScenario,
  describeCell,
  tabulate,
} from "#checker/model-check/check/report/table.ts";
import { isInTable, type Result, type Row } from "#checker/model-check/check/result.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import {
  decideOverallVerdict,
  findPrimaryFailure,
} from "#checker/model-check/check/primary-failure.ts";
import { formatDuration, formatWithThousandsSeparators, wrapText } from "#traces/util/format.ts";
import { quorateVersion } from "#traces/util/version.ts";
import { chooseHint } from "./hints.ts";
import { formatPath, formatSections, formatVerdict, joinParagraphs } from "./layout.ts";
import { formatOutageTable } from "./outage-output.ts";
import { colorVerdict, formatSplitTable, type Cell } from "./table.ts";

interface OutputOptions {
  readonly elapsedMs: number;
  readonly jobs?: number | undefined;
  readonly saved?: SavedTraceFiles | undefined;
  /** Whether to list every search, with its bounds and results. */
  readonly verbose?: boolean | undefined;
}

export function formatCheckOutput(rows: readonly Row[], options: OutputOptions): string {
  const { saved, verbose } = options;
  const hints = compact(rows.map((row) => chooseHint(row, options.jobs))).slice(0, 1);
  return joinParagraphs([
    formatHeadline(rows),
    ...formatResults(rows, verbose),
    ...(verbose ? formatDetails(rows) : []),
    [
      ...formatSections({ Checked: [describeSize(rows, options)] }),
      ...formatPaths(rows, saved),
      ...formatSections({ Next: hints }),
    ],
  ]).join("\n");
}

function formatHeadline(rows: readonly Row[]): readonly string[] {
  const { answer, text } = stateHeadline(rows);
  return answer === undefined ? wrapText(text, "", "") : formatVerdict(answer, text);
}

function formatResults(rows: readonly Row[], verbose = false): (readonly string[])[] {
  const outages = buildOutageReport(rows);
  if (outages !== null && !rows.some(findShownTrace))
    return [formatOutageTable(outages), formatSentences(rows.flatMap(listNotes))];
  if (rows.length === 1) return formatOneCheck(rows[0]!, verbose);
  return rows.every(coversOneScenario) ? formatComparison(rows, verbose) : formatSuites(rows);
}

function formatOneCheck(row: Row, verbose: boolean): (readonly string[])[] {
  const trace = findShownTrace(row);
  if (trace === undefined) {
    const markedLines = listSearchLines(row).filter(({ status, text }) =>
      (status || text).includes("*"),
    );
    const shown = [...listCells([row]), ...markedLines.flatMap(({ results }) => results)];
    const remarks = formatSentences([...listNotes(row), explainAssumptionMarker(shown)]);
    return [formatScenario([row]), formatSearchLines(row, findPrimaryFailure(row)), remarks];
  }

  // After a liveness failure, the table can still show that a modified variant is better than its
  // base. After a safety violation, that is of no interest.
  const failure = findPrimaryFailure(row)!;
  const isSuspected = failure.cause === "suspicion";
  const showsTable =
    !isSuspected &&
    !isAboutSafety(failure) &&
    // A single cell would only repeat the first line.
    tabulate([row]).rows.flatMap(({ cells }) => cells).length > 1 &&
    (isInTable(failure.search) || differsFromBaseInTable(row));
  const footnote = explainAssumptionMarker(listCells([row]));
  const table = showsTable ? [formatScenario([row]), formatSentences([footnote])] : [];
  const lead = isSuspected ? ["The cluster seemed stuck after these events:"] : [];
  return [
    formatSentences(listNotes(row)),
    lead,
    formatCounterexampleTable(trace, verbose),
    ...table,
  ];
}

/**
 * Tests whether the table of rejoin is worth showing beside a failure in another search. It is if
 * the variant and its base have different verdicts there, as when the variant fixes the livelock.
 * But if the base also has the other failure, its "holds" in the table would wrongly seem to clear
 * it.
 */
function differsFromBaseInTable(row: Row): boolean {
  const [first, second] = tabulate([row]).rows;
  if (first === undefined || second === undefined || row.baseFailure !== undefined) return false;
  return zip(first.cells, second.cells).some(
    (cells) =>
      cells.some((cell) => cell?.verdict === "holds") &&
      cells.some((cell) => cell?.verdict === "violated"),
  );
}

function formatComparison(rows: readonly Row[], verbose: boolean): (readonly string[])[] {
  const footnote = explainAssumptionMarker(listCells(rows));
  return [
    formatScenario(rows),
    formatSentences([
      introduceDefaultScenario(rows),
      ...contrastRows(rows, verbose),
      ...rows.flatMap(listNotes),
      recommendDefaultCheck(rows),
      footnote,
    ]),
  ];
}

/** Gives one verdict per row. The individual searches are left to the report and to `--verbose`. */
function formatSuites(rows: readonly Row[]): (readonly string[])[] {
  // Rows that were only compared with their bases have measurements, but no verdict.
  if (stateHeadline(rows).answer === undefined)
    return rows.map((row) => wrapText(formatRowHeadline(row), "  ", "  "));
  return [
    rows.flatMap((row) => formatVerdict(decideOverallVerdict(row), formatRowHeadline(row), "  ")),
    formatScenario(rows),
    formatSentences([...rows.flatMap(listNotes), explainAssumptionMarker(listCells(rows))]),
  ];
}

const listCells = (rows: readonly Row[]): Result[] =>
  tabulate(rows).rows.flatMap(({ cells }) => compact(cells));

/** Formats the parts of a running check that no pending task can add to. */
export function formatFinishedParts(row: Row, pending: readonly Task[]): string[] {
  // Each line of a rolling upgrade sums up several kinds of search, so none is final until the end.
  if (row.request.variant.rollout !== undefined) return [];
  const [inTable, inLines] = partition(
    pending.map(({ search }) => search),
    (search) => isInTable(search) || search.aside === "base",
  );
  const table = inTable.length > 0 ? [] : formatScenario([row]);
  const results = row.results.filter(
    ({ search }) => !inLines.some(({ kind }) => kind === search.kind),
  );
  return joinParagraphs([table, formatSearchLines({ ...row, results })]);
}

/** The longest label with which the usual five columns fit in the terminal. */
const maxLabelLength = 17;

function formatScenario(rows: readonly Row[]): string[] {
  const { titles, rows: lines } = tabulate(rows);
  if (titles.length === 0) return [];

  const headings = titles.map(splitTitle);
  const head = ["", ...headings.map(([upper]) => upper)];
  const subhead = ["", ...headings.map(([, lower]) => lower)];
  // A long name would split the table in two. The headline already names the variant, so a short
  // label is enough.
  const shortLabels = rows.length === 1 && lines.length === 2 ? ["its base", "the change"] : [];
  const body = lines.map(({ label, cells }, i) => [
    `  ${label.length > maxLabelLength ? (shortLabels[i] ?? label) : label}`,
    ...cells.map(formatCell),
  ]);
  const table = formatSplitTable({ head, rows: [subhead, ...body] }, 1);
  return [
    ...dropWhile(table, (line) => line === ""),
    ...describeScenarioBounds(rows).flatMap((text) => wrapText(text, "  ", "  ")),
  ];
}

/** Spreads a title over two lines, so that the usual table fits in 80 columns. */
function splitTitle(title: string): [string, string] {
  if (title === "RecoveryTime") return [title, "mean / 99%"];
  const [, firstWord, rest] = /^([A-Z][a-z]{3,}(?:To)?)([A-Z].{5,})$/.exec(title) ?? [];
  return firstWord && rest ? [firstWord, rest] : ["", title];
}

const formatCell = (result: Result | undefined): Cell =>
  result === undefined ? "-" : { text: describeCell(result), verdict: result.verdict };

/**
 * Formats one line for each kind of search. It omits the line for `explained`, a result whose
 * reason the headline has already given.
 */
function formatSearchLines(row: Row, explained?: Result): string[] {
  const lines = listSearchLines(row).filter(
    ({ text, results }) => text !== explained?.reason || !results.includes(explained),
  );
  const titleWidth = Math.max(...lines.map(({ title }) => title.length));
  const statusWidth = Math.max(...lines.map(({ status }) => status.length));
  return lines.flatMap(({ title, status, verdict, text }) => {
    const start = `  ${title.padEnd(titleWidth)}  `;
    const indent = " ".repeat(start.length + (statusWidth > 0 ? statusWidth + 2 : 0));
    // Color codes would count toward the width, so add them after wrapping.
    const [first = "", ...rest] = wrapText(text, indent, indent);
    const colored =
      start + colorVerdict({ text: status, verdict }) + first.slice(start.length + status.length);
    return [colored.trimEnd(), ...rest];
  });
}

const formatSentences = (texts: readonly (string | null)[]): string[] =>
  uniq(compact(texts)).flatMap((text) => wrapText(text, "", "  "));

/**
 * Formats the list of all searches for `--verbose`. It has its own footnote for "*", since it may
 * mark results that the summary does not show.
 */
function formatDetails(rows: readonly Row[]): string[][] {
  const searches = rows
    .flatMap(listDetails)
    .map(({ title, items }) => [
      ...wrapText(title, "", ""),
      ...items.flatMap((text) => wrapText(text, "  ", "    ")),
    ]);
  const footnote = explainAssumptionMarker(rows.flatMap(({ results }) => results));
  return [...searches, formatSentences([footnote])];
}

function describeSize(rows: readonly Row[], { elapsedMs, verbose }: OutputOptions): string {
  const effort = `${countWork(rows)} in ${formatDuration(elapsedMs)}`;
  return verbose
    ? `${effort}, with quorate ${quorateVersion}.`
    : `${effort}. --verbose lists all bounds.`;
}

/**
 * Returns the total size of the searches. Simulated steps are counted only if nothing else was
 * done.
 */
function countWork(rows: readonly Row[]): string {
  const count = (unit: ReturnType<typeof nameUnit>) =>
    sumBy(rows, ({ results, advisoryResults }) =>
      countStates([...results, ...advisoryResults].filter((each) => nameUnit(each) === unit)),
    );
  const [states, steps, simulated] = [count("states"), count("steps"), count("simulated steps")];
  if (steps > 0) return `${formatWithThousandsSeparators(states + steps)} states and steps`;
  if (states === 0 && simulated > 0)
    return `${formatWithThousandsSeparators(simulated)} simulated steps`;
  return `${formatWithThousandsSeparators(states)} states`;
}

/**
 * Tests whether the output should name the row's trace file. An undecided search may have saved the
 * execution that it could not follow.
 */
const hasTraceToShow = (row: Row): boolean =>
  findShownTrace(row) !== undefined ||
  row.results.some(({ trace }) => trace?.hasSimulatedTimes) ||
  findPrimaryFailure(row)?.trace?.claim.kind === "walk";

function formatPaths(rows: readonly Row[], saved: SavedTraceFiles | undefined): string[] {
  if (saved === undefined) return [];
  const { directory, page, traces } = saved;
  const [trace] = traces.values();
  const isTraceOfInterest = page === undefined || (rows.length === 1 && hasTraceToShow(rows[0]!));
  const stuckRuns = compact(rows.map(findStuckRun)).map((run) => traces.get(run));
  const traceFiles = uniq(compact([isTraceOfInterest && trace, ...stuckRuns]));
  return compact([
    page && formatPath("Report", join(directory, page)),
    ...traceFiles.map((file) => formatPath("Trace", join(directory, file))),
  ]);
}
