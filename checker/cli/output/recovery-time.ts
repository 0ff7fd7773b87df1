/** Formats the estimates of `RecoveryTime`. */

import { range, sumBy } from "es-toolkit";

import type { Estimate, RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import type { PropertyResult } from "#checker/reports/check-schema.ts";
import {
  formatChance,
  formatEstimate,
  formatEstimatedTime,
  formatPercentage,
  formatPercentile,
} from "#checker/check/report/estimate.ts";
import { wrapText } from "#traces/util/format.ts";

/** Summarizes an estimate for a table: by the chance of its duration, if it has one. */
export const summarizeRecoveryTime = ({ atLeast: [tail], meanMs }: RecoveryTimeEstimate): string =>
  tail === undefined
    ? `mean ${formatEstimatedTime(meanMs)}`
    : `${formatPercentage(tail.chance)} take ${tail.ms / 1000} s or more`;

export const describeTail = ({ p99Ms }: RecoveryTimeEstimate): string =>
  `99% ${describePercentile(p99Ms)}`;

/** Returns "within 3 s", or "in < 8 s" if only a bound is known. */
function describePercentile(ms: Estimate | null): string {
  const time = formatPercentile(ms);
  return time.startsWith("<") ? `in ${time}` : `within ${time}`;
}

/** Formats the one distribution that all `RecoveryTime` results of a variant share. */
export function formatRecoveryTimes(
  variant: string,
  results: readonly PropertyResult[],
  hasHistogram: boolean,
): string[] {
  const ofVariant = results.filter((result) => result.variant === variant);
  const all = ofVariant.flatMap(({ recovery }) => recovery ?? []);
  const [estimate] = all;
  if (estimate === undefined || estimate.distribution.length === 0) return [];
  const { meanMs, medianMs, p90Ms, campaigns, stepDowns } = estimate;
  const [median, p90] = [medianMs, p90Ms].map(describePercentile);
  const sentences = [
    `Estimated time until ${variant} has a stable leader: mean ${formatEstimatedTime(meanMs)}`,
    `50% recover ${median}, 90% ${p90}, and ${describeTail(estimate)}`,
  ];
  // These means are null if some runs did not recover.
  if (campaigns !== null && stepDowns !== null) {
    const [rounds, depositions] = [campaigns, stepDowns].map((count) => formatEstimate(count));
    sentences.push(`On average, ${rounds} election rounds and ${depositions} step-downs`);
  } else sentences.push(`Chance of not recovering: ${formatChance(estimate.unrecovered)}`);
  for (const { ms, chance } of all.flatMap(({ atLeast }) => atLeast))
    sentences.push(`Chance of ${ms / 1000} s or more: ${formatChance(chance)}`);
  return [
    ...sentences.flatMap((sentence) => wrapText(`${sentence}.`, "", "  ")),
    ...(hasHistogram ? formatHistogram(estimate) : []),
  ];
}

const maxHistogramRows = 14;
const barWidth = 48;

/** Draws the recoveries up to the 99th percentile. Each row covers a whole number of ticks. */
function formatHistogram({ distribution, tickMs, p99Ms }: RecoveryTimeEstimate): string[] {
  const [first] = distribution[0]!;
  const last = p99Ms === null ? distribution.at(-1)![0] : Math.ceil(p99Ms.value / tickMs);
  const step = Math.ceil((last - first + 1) / maxHistogramRows);
  const rows = range(first, last + 1, step).map((from) => ({
    label: `${Math.max(0, from - 1) * tickMs} to ${(from + step - 1) * tickMs} ms`,
    share: sumBy(distribution, ([ticks, share]) =>
      ticks >= from && ticks < from + step ? share : 0,
    ),
  }));
  const width = rows.at(-1)!.label.length;
  const maxShare = Math.max(...rows.map(({ share }) => share));
  return rows.map(({ label, share }) =>
    `  ${label.padStart(width)}  ${"#".repeat(Math.round((barWidth * share) / maxShare))}`.trimEnd(),
  );
}
