/** `quorate odds`: prints the distribution of the time to a stable leader. */

import {
  defaultSearchConfig,
  zeroFaultBudgets,
  overrideSearchConfig,
} from "../../model/cluster/config.ts";
import type { RecoveryTimeOdds } from "../../traces/format/documents.ts";
import type { ModelOptions } from "../../traces/format/options.ts";
import { probabilityTolerance } from "../analysis/markov/distribution.ts";
import {
  syncNetworkOverrides,
  describeNetworkModel,
  describeTimerSettings,
} from "../check/describe-network.ts";
import { areOddsExact, computeRecoveryTimeOdds, resolveOddsModel } from "../check/odds.ts";
import { pickModelOptions } from "../check/resolve.ts";

import type { ModelSetup } from "../../model/cluster/setup.ts";
import { describeAssumptions } from "../report/assumptions.ts";

export interface OddsCommandOptions extends ModelOptions {
  /**
   * The durations, in seconds, for which to print the probability that recovery takes at least that
   * long.
   */
  readonly atLeast: readonly number[];
  /**
   * The maximum number of states in each Markov chain. There is one chain for each order in which
   * the members can tick.
   */
  readonly maxStates?: number;
  readonly format: "text" | "json";
}

/** Prints the recovery time distribution. Returns exit code 0 if it is exact, and 3 otherwise. */
export function runOddsCommand(
  variant: string,
  options: OddsCommandOptions,
  out: (text: string) => void,
): number {
  const { maxStates, atLeast: seconds, format } = options;
  const setup = resolveOddsModel(variant, pickModelOptions(options));
  const odds = computeRecoveryTimeOdds(setup, {
    maxStates,
    atLeast: seconds.length > 0 ? seconds : undefined,
  });
  out(format === "json" ? JSON.stringify(odds, null, 1) : formatOdds(odds, setup).join("\n"));
  return areOddsExact(odds) ? 0 : 3;
}

function formatOdds(odds: RecoveryTimeOdds, setup: ModelSetup): readonly string[] {
  const {
    variant,
    scenario = "",
    neverStableProbability = 0,
    truncatedProbability,
    states = 0,
    assumptions = [],
    approximations = [],
  } = odds;
  const isUpperBound = truncatedProbability > probabilityTolerance;
  const approximationMark = approximations.length > 0 ? "~" : "";
  const never = neverStableProbability > 0 ? formatPercent(neverStableProbability) : "0";
  const start = [
    variant,
    scenario,
    describeNetworkModel(overrideSearchConfig(defaultSearchConfig, syncNetworkOverrides)),
    describeTimerSettings(odds),
  ];
  const truncated = isUpperBound
    ? formatPercent(truncatedProbability)
    : truncatedProbability > 0
      ? truncatedProbability.toExponential(1)
      : "0";
  return [
    start.join(", "),
    ...(odds.atLeast ?? []).map(({ seconds, probability }) => {
      const rarity =
        probability > 0 && probability < 0.5
          ? ` (${approximationMark}1 in ${formatRounded(1 / probability)})`
          : "";
      const chance = `${isUpperBound ? "at most " : ""}${approximationMark}${formatPercent(probability)}${rarity}`;
      return `  The ${approximationMark && "approximate "}probability that recovery takes at least ${seconds} s is ${chance}.`;
    }),
    ...approximations.map((reason) => `  The result is not exact. ${reason}`),
    "",
    ...formatHistogram(odds, approximationMark),
    "",
    ...formatStatistics(odds, approximationMark),
    "",
    `The probability that the cluster never becomes stable is ${approximationMark}${never}.`,
    `Executions that were not analyzed to the end have a total probability of ${truncated}.`,
    `The model was solved as a Markov chain with ${states} states.`,
    "Assumptions:",
    `  ${describeModelAndLinks(setup)}.`,
    ...assumptions.map((assumption) => `  ${assumption}`),
  ];
}

function describeModelAndLinks(setup: ModelSetup): string {
  const { model, faults } = describeAssumptions(
    { ...setup, scenario: { ...setup.scenario, budgets: zeroFaultBudgets } },
    false,
  );
  return [model, ...faults].join("; ");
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
  { distribution, neverStableProbability = 0, tickMs }: RecoveryTimeOdds,
  approximationMark: string,
): readonly string[] {
  const first = distribution[0]?.[0];
  if (first === undefined) return ["No explored execution reaches a stable leader."];
  const shareFrom = (from: number, to = Infinity): number =>
    distribution.reduce(
      (sum, [ticks, share]) => (ticks >= from && ticks <= to ? sum + share : sum),
      0,
    );
  const last =
    distribution.find(
      ([ticks]) => shareFrom(ticks + 1) <= histogramTailProbability * (1 - neverStableProbability),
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
  return [
    `${"seconds".padStart(width)}  probability of electing the stable leader`,
    ...shown.map(({ label, share }) => {
      const bar = "#".repeat(Math.round((share / maxShare) * barWidth));
      return `${label.padStart(width)}  ${(approximationMark + formatPercent(share)).padStart(8)} ${bar}`.trimEnd();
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

/**
 * Formats a probability as a percentage. Smaller values get more decimal places, and values below
 * one in a million use scientific notation.
 */
function formatPercent(probability: number): string {
  if (probability === 0) return "0 %";
  if (probability < 1e-6) return `${(100 * probability).toExponential(1)} %`;
  const value = 100 * probability;
  const digits = value >= 10 ? 1 : value >= 1 ? 2 : value >= 0.1 ? 3 : 5;
  return `${value.toFixed(digits)} %`;
}
