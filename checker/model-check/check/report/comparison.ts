/**
 * Formats the comparison of a modified variant with its base, which simulates both in the same
 * situations:
 *
 *     Versus its base  worse  if the leader crashes, a write takes 3.3 s instead of 2.1 s (simulated
 *                             means, a latency of 100 ms, 3 members). Better: if …
 */

import { compact, uniq } from "es-toolkit";

import { formatBounds } from "#checker/model-check/check/bounds.ts";
import type { Result, Row } from "#checker/model-check/check/result.ts";
import {
  isTime,
  type Comparison,
  type Difference,
  type Measure,
} from "#checker/model-check/methods/comparison/figures.ts";
import { formatList, formatWithThousandsSeparators as formatCount } from "#traces/util/format.ts";

export const findComparison = ({ results, advisoryResults }: Row): Result | undefined =>
  [...results, ...advisoryResults].find(({ comparison }) => comparison !== undefined);

/**
 * The name of each measure in the claim "no worse in …". It is a record, so that a new measure
 * cannot be forgotten there.
 */
const measureNames: Record<Measure, string> = {
  write: "waiting times",
  read: "waiting times",
  catchUp: "waiting times",
  laterWrite: "waiting times",
  laterRead: "waiting times",
  elections: "elections",
  failedTransfers: "failed transfers",
  snapshots: "snapshots",
};

/**
 * Everything that the comparison measures. The output lists it, because a variant can be worse in
 * other ways, such as by sending twice as many heartbeats.
 */
export const comparedMeasures = formatList(uniq(Object.values(measureNames)), "or");

/**
 * Describes the largest regression and the largest improvement. If the user has not asked for the
 * comparison, it gives only one of them.
 */
export function describeComparison({ comparison, bounds }: Result, isAsked = true) {
  const { differences, cases } = comparison!;
  const [loss, gain] = ["worse", "better"].map((wanted) =>
    differences.find(({ direction }) => direction === wanted),
  );
  const gaps = describeGaps(comparison!);
  // An undecided case may hide a regression, so the short form of "better" is allowed only if there
  // is none.
  const largest = loss ?? (gaps.length === 0 ? gain : undefined);
  if (!isAsked && largest !== undefined)
    return { status: largest.direction, text: describeMeasuredDifference(largest, "simulated, ") };

  const describeMeans = (difference: Difference) =>
    describeMeasuredDifference(
      difference,
      `simulated means, a latency of ${bounds!.latencyMs} ms, `,
    );
  if (loss !== undefined) {
    const sentences = [describeMeans(loss), gain && `Better: ${describeMeans(gain)}`, ...gaps];
    return { status: "worse", text: compact(sentences).join(". ") };
  }

  const sizes = formatBounds({ members: bounds!.members! });
  const extent = [`${formatCount(cases)} simulated cases with ${sizes}`, ...gaps].join("; ");
  const scope = `in ${comparedMeasures}, over ${extent}. Other messages were not counted`;
  if (gain === undefined) return { status: "no worse", text: scope };
  return { status: "better", text: `${describeMeans(gain)}. No worse ${scope}` };
}

/** Says how much was compared, and then lists each difference, for `--verbose`. */
export const listComparisonDetails = (comparison: Comparison): string[] => [
  describeExtent(comparison),
  ...comparison.differences.map(
    (each) =>
      `${each.direction} in ${each.differingRuns} of ${each.runs} runs: ${describeMeasuredDifference(each)}`,
  ),
];

export const describeExtent = (comparison: Comparison): string =>
  [`${formatCount(comparison.cases)} cases were compared`, ...describeGaps(comparison)].join("; ");

function describeGaps({ untriedCases, undecidedCases }: Comparison): string[] {
  const open = untriedCases + undecidedCases;
  return open === 0 ? [] : [`${formatCount(open)} undecided, which a higher --effort may decide`];
}

/** Returns a text such as "if the leader crashes, a write takes 3.3 s instead of 2.1 s (3 members)". */
export const describeMeasuredDifference = (difference: Difference, basis = ""): string =>
  `if ${difference.description}, ${describeMeasurements(difference)} (${basis}${difference.members} members)`;

const subjects: Record<Exclude<Measure, "elections" | "failedTransfers" | "snapshots">, string> = {
  read: "a read",
  write: "a write",
  laterRead: "a later read",
  laterWrite: "a later write",
  catchUp: "catching up",
};

/** Returns a text such as "a write takes 3.3 s instead of 2.1 s". */
export function describeMeasurements({ measure, changed, base }: Difference): string {
  if (measure === "failedTransfers")
    return `${Math.round(100 * changed.mean)} % of transfers fail instead of ${Math.round(100 * base.mean)} %`;
  // Use enough digits that the two numbers do not look equal.
  const unit = isTime(measure) ? 1000 : 1;
  const digits = Math.max(1, Math.ceil(-Math.log10(Math.abs(changed.mean - base.mean) / unit / 2)));
  const [changedText, baseText] = [changed, base].map(({ mean, givenUp }) => {
    const number = Number((mean / unit).toFixed(Math.min(digits, 4)));
    return `${givenUp > 0 ? "at least " : ""}${number}`;
  });
  if (measure === "snapshots")
    return `${changedText === "1" ? "1 snapshot is" : `${changedText} snapshots are`} sent instead of ${baseText}`;
  if (measure !== "elections")
    return `${subjects[measure]} takes ${changedText} s instead of ${baseText} s`;
  return `${changedText === "1" ? "there is 1 election" : `there are ${changedText} elections`} instead of ${baseText}`;
}
