/**
 * Formats a comparison, of `check` or of `sweep`: its table, and what the cells rest on.
 *
 * A cell often has more evidence than it needs. "Safety holds" may rest both on a search of the scenario
 * and on a proof for any network. Each comes with bounds of its own, so the screen cites just one result
 * for each cell. The page cites them all, and so does `--verbose`.
 */

import { compact, difference, uniq, uniqBy } from "es-toolkit";

import { findVerdict } from "#checker/plan/evidence.ts";
import type { Topic, VariantSummary } from "#checker/plan/summary.ts";
import { isTimedSample, type SearchedResult } from "#checker/plan/task-result.ts";
import type { CheckReport } from "#checker/reports/check-schema.ts";
import { endSentence, wrapText } from "#traces/util/format.ts";
import { describeAssumed } from "./assumed.ts";
import { formatBaseComparisons } from "./base-comparison.ts";
import { describeChecked } from "./checked.ts";
import {
  chooseMainEvidence,
  cite,
  nameColumn,
  selectShownOrCounted,
  type Citation,
} from "./citations.ts";
import { formatComparisonTable, listConditions, tabulateComparison } from "./comparison-table.ts";
import { survivesFaults } from "./everyday-faults-text.ts";
import { formatFootnote } from "./footnote.ts";
import { explainCulprit } from "./headline.ts";
import { listScenarios } from "./introductions.ts";
import { formatSections, type Sections } from "./layout.ts";
import { listNotes } from "./notes.ts";
import { listOmissions, stoppedAtFailure, wasStoppedByFailure } from "./omissions.ts";
import { listQualifications } from "./result-text.ts";
import { attributeRemarks, type Remark } from "./rows.ts";
import { describeTopic, isFruitlessSample } from "./topic-text.ts";

/** A check, and the report that has its searches. */
export type ComparedCheck = VariantSummary & { readonly report: CheckReport };

/** Returns the paragraphs that follow the answer. */
export function formatComparison(checks: readonly ComparedCheck[]): string[][] {
  const table = tabulateComparison(checks);
  const topics = compact(table.rows.flatMap(({ cells }) => cells.map(({ topic }) => topic)));
  const reports = uniq(checks.map(({ report }) => report));

  const sections = describeGrounds(checks, topics, (topic) => [chooseMainEvidence(topic)]);
  const scenarios = listScenarios(topics.map(chooseMainEvidence));
  sections.Checked.push(...scenarios.map(({ name, outline }) => `In ${name}, ${outline}.`));
  sections.Checked.push(...mentionRandomSearches(checks));

  return [
    [...formatComparisonTable(table), ...formatFootnote(topics.flatMap(selectShownOrCounted))],
    explainFailures(checks),
    ...reports.flatMap((report) => formatBaseComparisons(report, true)),
    formatSections(sections),
  ];
}

/** The random searches usually have no column, so "passes" would seem to be about the scenario alone. */
function mentionRandomSearches(checks: readonly ComparedCheck[]): string[] {
  const isSampled = ({ kind, evidence }: Topic) =>
    kind === "samples" && evidence.some(isFruitlessSample);
  const remarks = checks
    .filter(({ verdict, topics }) => verdict === "pass" && topics.some(isSampled))
    .map(({ name }) => ({ row: name, text: "random executions also showed no violation" }));
  return attributeRemarks(remarks, uniq(checks.map(({ name }) => name)));
}

/** Returns the sections of the page, which also cover the evidence that the screen leaves out. */
export function describeAllGrounds(checks: readonly ComparedCheck[]): Sections {
  const topics = checks.flatMap((check) => check.topics).filter(findVerdict);
  return describeGrounds(checks, topics, (topic) => {
    // What holds without the delays or faults that were asked for is not what a cell shows.
    const further = topic.evidence.filter(({ task }) => task.without === undefined);
    return uniq([chooseMainEvidence(topic), ...further]);
  });
}

/** Gives the reason why a row does not pass. Rows that fail in the same way share the first one's. */
function explainFailures(checks: readonly ComparedCheck[]): string[] {
  const culprits = uniqBy(
    compact(checks.map(({ culprit }) => culprit)),
    ({ property, verdict, taskId }) => [property, verdict, taskId].join(),
  );
  // The headline says all about a livelock in the scenario.
  return culprits
    .filter(({ cause, task }) => cause !== "livelock" || task?.kind !== "scenario")
    .flatMap((culprit) => wrapText(endSentence(explainCulprit(culprit)), "", "  "));
}

function describeGrounds(
  checks: readonly ComparedCheck[],
  topics: readonly Topic[],
  selectEvidence: (topic: Topic) => SearchedResult[],
): Record<"Checked" | "Assumed" | "Omitted" | "Note", string[]> {
  const rows = uniq(checks.map(({ name }) => name));

  const counted = topics.filter(isOnlyCounted);
  const citations = difference(topics, counted).flatMap((each) => cite(each, selectEvidence(each)));
  // "None found" needs no bounds, unless the random search assumed that clocks and delays are bounded.
  const timed = counted.flatMap((topic) => cite(topic, topic.evidence.filter(isTimedSample)));

  const stops = checks
    .filter((check) => hasGapAfterFailure(check, checks))
    .map(({ name }) => ({ row: name, text: stoppedAtFailure }));
  const notes = checks.flatMap((check) => listNotes(check, check.report));
  return {
    Checked: [
      ...describeChecked(citations, rows),
      ...attributeRemarks(counted.map(describeCounted), rows),
    ],
    Assumed: describeAssumed([...citations, ...timed], rows),
    Omitted: attributeRemarks([...checks.flatMap(listOmissions), ...stops], rows),
    Note: attributeRemarks([...citations.flatMap(qualifyCell), ...notes], rows),
  };
}

/** Tests whether a topic is summed up by the size of its searches, as in "80,000 random steps". */
const isOnlyCounted = (topic: Topic): boolean =>
  survivesFaults(topic) || isFruitlessSample(topic.evidence[0]!);

function describeCounted(topic: Topic): Remark {
  const { text, evidence } = describeTopic(topic);
  return {
    row: topic.evidence[0]!.variant,
    column: nameColumn(topic),
    text: `the result is "${text}" ${evidence.join("; ")}`,
  };
}

/** Lists what qualifies a result, apart from the conditions that stand in its cell. */
function qualifyCell({ column, result }: Citation): Remark[] {
  const texts = difference(listQualifications(result), listConditions(result));
  return texts.map((text) => ({ row: result.variant, column, text }));
}

/** Tests whether a failure has stopped a topic that was required, or that another row has answered. */
export function hasGapAfterFailure(row: VariantSummary, all: readonly VariantSummary[]): boolean {
  if (row.verdict !== "fail") return false;

  const answered = all.flatMap(({ topics }) => topics).filter(findVerdict);
  const hasColumn = ({ id, kind }: Topic) =>
    kind !== "samples" && answered.some((other) => other.id === id);

  return row.topics.some((topic) => {
    const stopped = topic.results.filter(wasStoppedByFailure);
    if (stopped.length === 0 || findVerdict(topic) !== undefined) return false;
    return hasColumn(topic) || stopped.some(({ role }) => role !== "added");
  });
}
