/** Formats the distribution of the time to a stable leader, which `RecoveryTime` computes. */

import type { RecoveryTimeOdds } from "../../../traces/format/documents.ts";
import { formatProbability, wrapText } from "../../../traces/util/format.ts";
import { probabilityTolerance } from "../../methods/probability/distribution.ts";

/**
 * Summarizes an exact distribution for a table: by the chance of the requested duration if there is
 * one, and otherwise by the mean and the 99th percentile.
 */
export function summarizeRecoveryTime(odds: RecoveryTimeOdds): string {
  const { atLeast, meanTicks, p99Ticks, tickMs } = odds;
  const [tail] = atLeast;
  if (tail !== undefined)
    return `${formatProbability(tail.probability)} take ${tail.seconds} s or more`;
  const statistics = Object.entries({ mean: meanTicks, p99: p99Ticks });
  return statistics
    .flatMap(([name, ticks]) => (ticks === null ? [] : `${name} ${formatSeconds(ticks, tickMs)} s`))
    .join(", ");
}

/** Formats the histogram, the statistics and the assumptions. A "~" marks an approximate value. */
export function formatRecoveryDistribution(variant: string, odds: RecoveryTimeOdds): string[] {
  const { distribution, atLeast, truncatedProbability, assumptions, approximations } = odds;
  if (distribution.length === 0) return [];
  const approximationMark = approximations.length > 0 ? "~" : "";
  const upperBoundMark = truncatedProbability > probabilityTolerance ? "at most " : "";
  return [
    `Recovery time of ${variant}`,
    ...formatHistogram(odds, approximationMark),
    "",
    ...formatStatistics(odds, approximationMark),
    ...atLeast.map(({ seconds, probability }) => {
      const chance = upperBoundMark + approximationMark + formatProbability(probability);
      const isRare = probability > 0 && probability < 0.5;
      const rarity = isRare ? ` (1 in ${formatRounded(1 / probability)})` : "";
      return `The probability that recovery takes at least ${seconds} s is ${chance}${rarity}.`;
    }),
    ...wrapText(`Assumptions: ${assumptions.join(" ")}`, "", "  "),
  ];
}

const maxHistogramRows = 14;
const barWidth = 48;
/**
 * The histogram's last row combines the longest recovery times, whose total probability is at most
 * this value.
 */
const histogramTailProbability = 0.004;

/** Draws a histogram in which each row covers one tick or a range of ticks. */
function formatHistogram(
  { distribution, truncatedProbability, tickMs }: RecoveryTimeOdds,
  approximationMark: string,
): readonly string[] {
  const [first] = distribution[0]!;
  const shareFrom = (from: number, to = Infinity): number =>
    distribution.reduce(
      (sum, [ticks, share]) => (ticks >= from && ticks <= to ? sum + share : sum),
      0,
    );
  const last =
    distribution.find(
      ([ticks]) => shareFrom(ticks + 1) <= histogramTailProbability * shareFrom(0),
    )?.[0] ?? first;
  const ticksPerRow = Math.ceil((last - first + 1) / maxHistogramRows);
  const count = Math.ceil((last - first + 1) / ticksPerRow);
  const rows = Array.from({ length: count }, (_, i) => {
    const from = first + i * ticksPerRow;
    const to = from + ticksPerRow - 1;
    const ends = ticksPerRow === 1 ? [from] : [from, to];
    return {
      label: ends.map((ticks) => formatSeconds(ticks, tickMs)).join(" - "),
      share: shareFrom(from, to),
    };
  });
  const later = { label: "later", share: shareFrom(first + count * ticksPerRow) };
  const shown = later.share > 0 ? [...rows, later] : rows;
  const width = Math.max("seconds".length, ...shown.map(({ label }) => label.length));
  const maxShare = Math.max(...shown.map(({ share }) => share));
  const bound = truncatedProbability > probabilityTolerance ? " (lower bounds)" : "";
  return [
    `${"seconds".padStart(width)}  probability of electing the stable leader${bound}`,
    ...shown.map(({ label, share }) => {
      const bar = "#".repeat(Math.round((share / maxShare) * barWidth));
      return `${label.padStart(width)}  ${(approximationMark + formatProbability(share)).padStart(8)} ${bar}`.trimEnd();
    }),
  ];
}

function formatStatistics(
  {
    meanTicks,
    medianTicks,
    p90Ticks,
    p99Ticks,
    tickMs,
    expectedCampaigns,
    expectedStepDowns,
  }: RecoveryTimeOdds,
  approximationMark: string,
): readonly string[] {
  const statistics = Object.entries({
    mean: meanTicks,
    median: medianTicks,
    p90: p90Ticks,
    p99: p99Ticks,
  });
  const row = (title: string, cells: readonly string[]): string =>
    title.padEnd(8) + cells.map((cell) => cell.padStart(10)).join("");
  const texts = (textOf: (ticks: number) => string): readonly string[] =>
    statistics.map(([, ticks]) => (ticks === null ? "-" : approximationMark + textOf(ticks)));
  const formatExpected = (expected: number | null): string =>
    expected === null ? "unknown" : approximationMark + expected.toFixed(2);
  return [
    row(
      "",
      statistics.map(([name]) => name),
    ),
    row(
      "seconds",
      texts((ticks) => formatSeconds(ticks, tickMs)),
    ),
    row("ticks", texts(formatRounded)),
    `The expected number of election rounds until the leader is stable is ${formatExpected(expectedCampaigns)}.`,
    `The expected number of step-downs in that time is ${formatExpected(expectedStepDowns)}.`,
  ];
}

const formatSeconds = (ticks: number, tickMs: number): string =>
  ((ticks * tickMs) / 1000).toFixed(2);

const formatRounded = (value: number): string =>
  Number.isInteger(value) || value >= 1000 ? String(Math.round(value)) : value.toPrecision(3);
