/**
 * Formats the text report of `quorate check`: the answer, a row for each question, one
 * counterexample, and the bounds.
 */

import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";

import { chunk, compact, uniq, uniqBy } from "es-toolkit";

import type { CheckReport, PropertyResult, Trace } from "../../../traces/format/documents.ts";
import { formatCounterexample } from "../../../traces/render/counterexample.ts";
import {
  formatList,
  formatWithThousandsSeparators,
  wrapText,
} from "../../../traces/util/format.ts";
import { groupToMap } from "../../../traces/util/group.ts";
import { listUnexpectedResults } from "../../check/expectations.ts";
import {
  summarizeCheck,
  type CheckSummary,
  type ScopedResult,
  type SummaryRow,
  type VariantSummary,
} from "../../check/summary.ts";
import { formatBriefBounds, formatScopeBounds } from "./bounds.ts";
import { explainCulprit, explainVerdict } from "./headline.ts";
import { formatRecoveryDistribution } from "./recovery-time.ts";
import { describeEvidence, describeVerdict, listQualifications } from "./result-text.ts";
import { colorVerdict, formatTerminalTable } from "./table.ts";

type FindTrace = (result: PropertyResult) => Trace | undefined;

/**
 * Returns the lines of the report.
 *
 * @param isVerbose - Whether to list every result, counterexample, assumption and search.
 */
export function formatCheckReport(
  report: CheckReport,
  findTrace: FindTrace,
  isVerbose: boolean,
): string[] {
  const summary = summarizeCheck(report);
  const answer = `${summary.verdict.toUpperCase()}  `;
  const paragraphs = [
    wrapText(explainVerdict(summary), answer, " ".repeat(answer.length)),
    ...(isVerbose ? formatDetails : formatSummary)(summary, report, findTrace),
  ];
  const lines = paragraphs.flatMap((each) => (each.length > 0 ? ["", ...each] : [])).slice(1);
  const isCrowded = !isVerbose && summary.verdict === "pass" && lines.length > maxLinesOfPass;
  return isCrowded ? compact(lines) : lines;
}

/** A longer report of a pass gives up its blank lines, but no caveat. */
const maxLinesOfPass = 16;

function formatSummary(
  { variants, culprit }: CheckSummary,
  report: CheckReport,
  findTrace: FindTrace,
) {
  const isComparison = variants.length > 1;
  const rows = variants.flatMap((variant) => variant.rows);
  const shown = rows.flatMap(selectShown);
  const trace = culprit?.verdict === "violated" ? findTrace(culprit) : undefined;
  const notes = [...groupToMap(listNotes(rows, culprit), ({ text }) => text)].map(([text, all]) => {
    const names = uniq(all.map(({ variant }) => variant));
    return names.length === variants.length ? text : `${formatList(names)}: ${text}`;
  });
  // A random counterexample needs no bounds, and a failed proof covers nothing.
  const bounded = shown.filter(({ check, verdict }) =>
    check?.kind === "sample"
      ? verdict !== "violated"
      : check?.kind !== "anyNetwork" || verdict === "holds",
  );
  return [
    isComparison ? tabulateComparison(variants) : tabulateRows(rows),
    ...variants.map(({ name }) => formatRecoveryTimes(name, report.results, false)),
    isComparison && culprit ? wrapText(`${explainCulprit(culprit)}.`, "", "  ") : [],
    trace ? formatCounterexample(trace) : [],
    [
      ...formatFooter("Basis", isComparison ? listBases(variants) : []),
      ...formatFooter("Bounds", formatBriefBounds(compact(bounded.map(({ check }) => check)))),
      ...formatFooter("Note", notes),
      ...formatTracePaths(culprit?.trace ? [culprit] : shown, report),
    ],
  ];
}

const formatFooter = (title: string, entries: readonly string[]): string[] =>
  entries.flatMap((text, i) => wrapText(text, (i === 0 ? title : "").padEnd(8), " ".repeat(10)));

/** Tests whether a row has everyday faults, of which none is worse than in the base or undecided. */
const isNoWorse = ({ topic, results }: SummaryRow): boolean =>
  topic === "everydayFaults" &&
  results.every(({ verdict, optional }) => optional ?? verdict === "holds");

const selectShown = (row: SummaryRow): readonly ScopedResult[] =>
  isNoWorse(row) ? [] : row.evidence;

/** Returns the verdict and the explanation of each line of a row. */
export function describeRow(
  row: SummaryRow,
  hasSize: boolean,
): { verdict: string; basis: string }[] {
  if (isNoWorse(row)) {
    const count = (results: readonly ScopedResult[]) =>
      uniqBy(results, ({ scope }) => scope).length;
    const [all, open] = [count(row.results), count(row.results.filter(isUndecided))];
    if (open === all) return [{ verdict: "not decided", basis: `in ${all} searches of 3 members` }];
    const searches = open === 0 ? all : `${all - open} of ${all}`;
    return [{ verdict: "no worse", basis: `than the base in ${searches} searches of 3 members` }];
  }
  return row.evidence.map((result) => {
    const isNamed = row.topic !== "property" && (result.verdict === "violated" || result.expected);
    const qualifications = listQualifications(result);
    const evidence = `${isNamed ? `${result.property}, ` : ""}${describeEvidence(result, hasSize && qualifications.length === 0)}`;
    return {
      verdict: describeVerdict(result),
      basis: [evidence, ...qualifications].join("; "),
    };
  });
}

const isUndecided = ({ verdict, base }: ScopedResult): boolean =>
  verdict === "unknown" || (verdict === "violated" && base?.verdict === "unknown");

function tabulateRows(rows: readonly SummaryRow[]): string[] {
  const lines = rows.flatMap((row) =>
    describeRow(row, true).map((line, i) => ({ ...line, title: i === 0 ? row.title : "" })),
  );
  const titleWidth = Math.max(...lines.map(({ title }) => title.length));
  const verdictWidth = Math.max(...lines.map(({ verdict }) => verdict.length));
  return lines.flatMap(({ title, verdict, basis }) => {
    const prefix = `  ${title.padEnd(titleWidth)}  ${verdict.padEnd(verdictWidth)}  `;
    const [first, ...rest] = wrapText(basis, prefix, " ".repeat(Math.min(prefix.length, 44)));
    return [first!.replace(`  ${verdict}`, `  ${colorVerdict(verdict)}`).trimEnd(), ...rest];
  });
}

/** Formats one column per variant, in as many tables as 80 columns require. */
function tabulateComparison(
  variants: readonly VariantSummary[],
  columns = variants.length,
): string[] {
  const titles = uniq(variants.flatMap(({ rows }) => rows.map(({ title }) => title)));
  const formatCell = ({ rows }: VariantSummary, title: string): string => {
    const row = rows.find((candidate) => candidate.title === title);
    return row === undefined ? "-" : describeRow(row, false)[0]!.verdict;
  };
  const lines = chunk(variants, columns).flatMap((group) => [
    "",
    ...formatTerminalTable({
      head: ["", ...group.map(({ name }) => name)],
      rows: titles.map((title) => [`  ${title}`, ...group.map((each) => formatCell(each, title))]),
    }),
  ]);
  const fits = columns === 1 || lines.every((line) => stripVTControlCharacters(line).length <= 80);
  return fits ? lines.slice(1) : tabulateComparison(variants, columns - 1);
}

/** Says what the cells of a comparison rest on, apart from those with a counterexample. */
function listBases(variants: readonly VariantSummary[]): string[] {
  const cells = variants.flatMap(({ name, rows }) =>
    rows
      .filter((row) => selectShown(row)[0]?.verdict !== "violated")
      .map((row) => ({ name, title: row.title, basis: describeRow(row, false)[0]!.basis })),
  );
  const nameCell = ({ name, title, basis }: (typeof cells)[number]): string =>
    cells.some((other) => other.title === title && other.basis !== basis)
      ? `${title} of ${name}`
      : title;
  return [...groupToMap(cells, ({ basis }) => basis)].map(
    ([basis, group]) => `${uniq(group.map(nameCell)).join(", ")}: ${basis}`,
  );
}

/** Says how to accept the results of a row that a user may have foreseen. */
function listAcceptances(row: SummaryRow, isAcceptable: (result: ScopedResult) => boolean) {
  const options = listUnexpectedResults(row.results)
    .filter(isAcceptable)
    .map(({ property, verdict }) => `--expect ${property}=${verdict}`);
  return options.length === 0 ? [] : [`to accept this, add ${uniq(options).join(" ")}`];
}

/** Lists the caveats of the rows. */
function listNotes(rows: readonly SummaryRow[], culprit: ScopedResult | undefined) {
  return rows.flatMap((row) => {
    const { variant, scope, verdict } = row.evidence[0]!;
    const texts = selectShown(row).flatMap((result) => {
      const { reason, notes = [], check } = result;
      if (row.topic === "everydayFaults" && result.verdict === "violated")
        return listAcceptances(row, ({ verdict }) => verdict === "violated");
      if (result.verdict !== "unknown") return [...notes, ...(check?.notes ?? [])];
      if (result.suspected) return listAcceptances(row, ({ suspected }) => suspected === true);
      if (result === culprit) return notes;
      const isExplained = result.optional
        ? check?.kind !== "scenario"
        : reason === culprit?.reason || (variant === culprit?.variant && !result.basis?.states);
      // The rows of one sample share their reason, which then appears once.
      return isExplained ? [] : [`${check?.kind === "sample" ? "sample" : row.title}: ${reason}`];
    });
    const vacuous = row.results.filter(
      (each) => each.scope === scope && each.verdict === "vacuous",
    );
    if (verdict === "holds" && vacuous.length > 0)
      texts.push(`no state exercises ${formatList(vacuous.map(({ property }) => property))}`);
    for (const open of isNoWorse(row) ? row.results.filter(isUndecided) : [])
      texts.push(`too many states to decide if ${open.scope}`);
    return texts.map((text) => ({ variant, text }));
  });
}

function formatDetails({ variants }: CheckSummary, report: CheckReport, findTrace: FindTrace) {
  const violated = report.results.filter(({ verdict }) => verdict === "violated");
  return [
    ...variants.flatMap(({ name, results }) => [
      formatTerminalTable({
        head: ["Property", "Scope", name, "Method"],
        rows: results.map((result) => [
          result.property,
          result.scope,
          [describeVerdict(result), ...listQualifications(result)].join("; "),
          describeMethod(result),
        ]),
      }),
      formatReasons(results),
      formatRecoveryTimes(name, results, true),
    ]),
    ...uniq(compact(violated.map(findTrace))).map((trace) => [
      `Counterexample for ${trace.claim.property} in ${trace.variant}: ${trace.steps.length} steps`,
      ...formatCounterexample(trace),
    ]),
    ...formatScopeBounds(report, true),
    formatTracePaths(report.results, report),
  ];
}

/** Says how a verdict was reached, such as "exhaustive search, 1,204 states". */
function describeMethod({ basis, verdict }: PropertyResult): string {
  if (basis === undefined) return "-";
  const { kind, states, executions, differingSteps, isPartial, missesChange } = basis;
  const size = `${formatWithThousandsSeparators(states)} ${executions === undefined ? "states" : "steps"}`;
  const text = {
    proof: verdict === "unknown" ? "proof attempt" : "proof",
    sample: `sample, ${size}`,
    exhaustive: `exhaustive search, ${isPartial ? "stopped at " : ""}${size}`,
  }[kind];
  if (differingSteps !== undefined)
    return `${text}, ${formatWithThousandsSeparators(differingSteps)} differed`;
  return missesChange ? `${text}, no step differed` : text;
}

/** Lists the reasons and notes of the results. Those with the same text and scope share an entry. */
function formatReasons(results: readonly PropertyResult[]): string[] {
  const entries = results.flatMap(({ scope, property, reason, notes = [] }) =>
    compact([reason, ...notes]).map((text) => ({ property, text: `(${scope}): ${text}` })),
  );
  return [...groupToMap(entries, ({ text }) => text)].flatMap(([text, group]) =>
    wrapText(
      `${group.map(({ property }) => property).join(", ")} ${text.replace(/\.?$/, ".")}`,
      "",
      "  ",
    ),
  );
}

/** Formats the one distribution that all `RecoveryTime` results of a variant share. */
function formatRecoveryTimes(
  variant: string,
  results: readonly PropertyResult[],
  hasHistogram: boolean,
): string[] {
  const all = results.flatMap((result) => (result.variant === variant && result.recovery) || []);
  if (all[0] === undefined) return [];
  const atLeast = all.flatMap((recovery) => recovery.atLeast);
  return formatRecoveryDistribution(variant, { ...all[0], atLeast }, hasHistogram);
}

/** Lists the files of some results. Paths are never wrapped, so that they remain clickable. */
function formatTracePaths(results: readonly PropertyResult[], { traceDirectory }: CheckReport) {
  const names = uniq(compact(results.flatMap(({ trace, html }) => [html, trace])));
  return names.map((name, i) => (i === 0 ? "Trace" : "").padEnd(8) + join(traceDirectory!, name));
}
