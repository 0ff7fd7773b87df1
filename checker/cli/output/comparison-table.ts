/**
 * Builds the table of a comparison. It has a row for each variant and set of options, and a column for
 * each topic (see plan/summary.ts):
 *
 *                                 Eventually    Election   RecoveryTime
 *                         Safety  StableLeader  Rounds     mean / 99%
 *       etcd-3.1.4        holds   violated      unbounded  3.6 s / 10 s
 *       etcd-3.4+prevote  holds   holds         at most 1  2.1 s /  3 s
 */

import { compact, uniqBy } from "es-toolkit";

import { findVerdict } from "#checker/plan/evidence.ts";
import { identifyPropertyTopic, type Topic, type VariantSummary } from "#checker/plan/summary.ts";
import type { TaskResult } from "#checker/plan/task-result.ts";
import { decideVerdict } from "#checker/plan/verdict.ts";
import { labelSeparator } from "#checker/reports/check-schema.ts";
import { formatEstimatedTime, formatPercentile } from "#checker/check/report/estimate.ts";
import { groupToMap } from "#traces/util/group.ts";
import { hasEvidence, nameColumn } from "./citations.ts";
import { describeCollisions, notePowerLosses } from "./result-text.ts";
import { formatSplitTable, type Cell, type VerdictCell } from "./table.ts";
import { describeTopic } from "./topic-text.ts";

export interface ComparisonCell extends VerdictCell {
  /** The topic that the cell shows, and its best result. Both are absent if it was not checked. */
  readonly topic?: Topic;
  readonly result?: TaskResult;
}

interface ComparisonTable {
  readonly titles: readonly string[];
  readonly rows: readonly { readonly label: string; readonly cells: readonly ComparisonCell[] }[];
}

/** Says what the two times in a cell of `RecoveryTime` are. */
export const recoveryTimeSubtitle = "mean / 99%";

/** Returns the table as data. The checks of a sweep that have the same name share a row. */
export function tabulateComparison(checks: readonly VariantSummary[]): ComparisonTable {
  const rows = [...groupToMap(checks, ({ name }) => name)].map(([label, ofRow]) => ({
    label,
    topics: ofRow.flatMap(({ topics }) => topics),
  }));

  // The random searches that nobody asked for, and that found nothing, get no column.
  const answered = checks.flatMap(({ topics }) => topics).filter(hasEvidence);
  const headings = uniqBy(
    answered.filter(({ kind }) => kind !== "samples"),
    ({ id }) => id,
  );
  const columns = headings.map(({ id }) =>
    fillInTimes(rows.map(({ topics }) => buildCell(topics, id))),
  );

  return {
    titles: headings.map(nameColumn),
    rows: rows.map(({ label }, i) => ({ label, cells: columns.map((cells) => cells[i]!) })),
  };
}

function buildCell(topicsOfRow: readonly Topic[], columnId: string): ComparisonCell {
  const candidates = selectTopics(topicsOfRow, columnId);
  if (candidates.length === 0) return { text: "-" };

  // If several checks of a sweep answer for one cell, it shows the worst result.
  const answered = candidates.filter(findVerdict);
  const { culprit } = decideVerdict(answered.map(({ evidence }) => evidence[0]!));
  const topic = answered.find(({ evidence }) => evidence[0] === culprit) ?? answered.at(-1);
  if (topic === undefined) return { text: "not checked" };

  const result = topic.evidence[0]!;
  const { text, verdict } = describeTopic(topic);
  return { text: [text, ...listConditions(result)].join("; "), verdict, topic, result };
}

/** A property that has a column because it fails in one row may be among the samples of another. */
function selectTopics(topics: readonly Topic[], columnId: string): Topic[] {
  const exact = topics.filter(({ id }) => id === columnId);
  if (exact.length > 0) return exact;

  const isInColumn = ({ property }: TaskResult) => identifyPropertyTopic(property) === columnId;
  return topics.filter(({ kind, results }) => kind === "samples" && results.some(isInColumn));
}

/** Without these conditions a verdict would claim too much, so they stand in its cell. */
export const listConditions = (result: TaskResult): string[] =>
  compact([describeCollisions(result), ...notePowerLosses(result)]);

/** Rewrites the estimates of a column as "3.6 s / 10 s", with the slashes aligned. */
function fillInTimes(column: readonly ComparisonCell[]): ComparisonCell[] {
  // A question such as RecoveryTime:5s asks for a chance, which its cell already has.
  const estimates = column.map(({ result }) =>
    result?.verdict === "estimated" && result.recovery?.atLeast.length === 0
      ? result.recovery
      : null,
  );
  const means = alignTimes(estimates.map((each) => (each ? formatEstimatedTime(each.meanMs) : "")));
  const tails = alignTimes(estimates.map((each) => (each ? formatPercentile(each.p99Ms) : "")));

  return column.map((cell, i) =>
    estimates[i] ? { ...cell, text: `${means[i]} / ${tails[i]}`, verdict: undefined } : cell,
  );
}

function alignTimes(times: readonly string[]): string[] {
  const width = Math.max(...times.map((time) => time.length));
  return times.map((time) => time.padStart(width));
}

/** Formats the table for a terminal. */
export function formatComparisonTable({ titles, rows }: ComparisonTable): string[] {
  if (titles.length === 0) return [];

  const headings = titles.map(splitTitle);
  const upper = ["", ...headings.map(([first]) => first)];
  const lower = ["", ...headings.map(([, second]) => second)];

  const lines = formatSplitTable({ head: upper, rows: [lower, ...groupRows(rows)] }, 1);
  // The upper line is empty if every title is short.
  return lines[0] === "" ? lines.slice(1) : lines;
}

/** Spreads a title over two lines, so that the usual table fits in 80 columns. */
function splitTitle(title: string): [string, string] {
  if (title === "RecoveryTime") return [title, recoveryTimeSubtitle];

  const [, firstWord, rest] = /^([A-Z][a-z]{3,})(?: |(?=[A-Z]))(.{6,})$/.exec(title) ?? [];
  return firstWord && rest ? [firstWord, rest] : ["", title];
}

/**
 * Shortens the labels. The row "etcd-3.4 / members=5" shows "members=5", under the heading "etcd-3.4".
 * A heading that all rows would share is left out.
 */
function groupRows(rows: ComparisonTable["rows"]): Cell[][] {
  const split = rows.map(({ label }) => label.split(labelSeparator));
  const isRegular = split.every(({ length }) => length === split[0]!.length);
  const labels = isRegular ? split : rows.map(({ label }) => [label]);

  const headings = labels.map((parts) => parts.slice(0, -1).join(labelSeparator));
  const hasGroups = new Set(headings).size > 1;

  return rows.flatMap(({ cells }, i) => {
    const row = [`  ${labels[i]!.at(-1)}`, ...cells];
    return hasGroups && headings[i] !== headings[i - 1] ? [[headings[i]!], row] : [row];
  });
}
