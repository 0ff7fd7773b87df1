/**
 * Uses a Kolmogorov-Smirnov test to check whether the recovery times that `quorate drill` measures
 * on real servers follow the distribution that the model predicts.
 */

import { sumBy } from "es-toolkit";

import type { RecoveryTimeOdds } from "../../traces/schema/documents.ts";
import type { DrillConfigurationResult, DrillRunMeasurements } from "../../traces/schema/drill.ts";
import { drillFaults } from "./faults.ts";

/** The probability of rejecting a correct model. */
export const ksTestSignificanceLevel = 0.01;

/**
 * The minimum sample size. With fewer runs, the critical value exceeds 0.3 and the test has little
 * power.
 */
export const minRunsForKsTest = 30;

/**
 * The largest fraction of runs that may be excluded because the machine was overloaded. Overload
 * affects long runs more often than short ones, so excluding more would bias the test.
 */
const maxOverloadedFraction = 0.1;

export interface ComparableDrillRuns {
  /** The runs that match the model's initial state and were not affected by overload. */
  readonly runs: readonly DrillRunMeasurements[];
  /** The number of runs that were excluded only because the machine was overloaded. */
  readonly overloaded: number;
  /** Whether the sample is large and unbiased enough for the test. */
  readonly isRepresentative: boolean;
}

/**
 * Selects the runs that match the model's scenario and were not affected by an overloaded machine.
 * For a fault that lasts until the partitioned member campaigns, the model assumes that the member
 * rejoins with a stale Raft log and is at most one term ahead of its peers. A real member may
 * campaign twice while it is partitioned, and such runs are excluded.
 */
export function selectComparableDrillRuns({
  fault,
  preVote,
  runs,
}: Pick<DrillConfigurationResult, "fault" | "preVote" | "runs">): ComparableDrillRuns {
  const hasSoloCampaign = drillFaults[fault].duration === "untilCampaign";
  const matching = runs.filter(
    ({ soloCampaigns, wroteDuringPartition }) =>
      !hasSoloCampaign || (wroteDuringPartition && soloCampaigns === (preVote ? 0 : 1)),
  );
  const usable = matching.filter(({ hostOverloaded }) => !hostOverloaded);
  const overloaded = matching.length - usable.length;
  return {
    runs: usable,
    overloaded,
    isRepresentative:
      usable.length >= minRunsForKsTest && overloaded <= maxOverloadedFraction * matching.length,
  };
}

/** The result of a Kolmogorov-Smirnov test. */
export interface KsTestResult {
  /** The recovery time of each run, rounded up to ticks, in ascending order. */
  readonly ticks: readonly number[];
  /** The largest difference between the empirical and the predicted cumulative distribution. */
  readonly difference: number;
  /** The critical value of `difference` at the significance level. */
  readonly criticalValue: number;
}

export const passesKsTest = ({ difference, criticalValue }: KsTestResult): boolean =>
  difference <= criticalValue;

/** Runs a one-sample Kolmogorov-Smirnov test with the Dvoretzky-Kiefer-Wolfowitz bound. */
export function runKsTest(
  runs: readonly DrillRunMeasurements[],
  { distribution, tickMs }: RecoveryTimeOdds,
): KsTestResult {
  const ticks = runs.map((run) => Math.ceil(run.timeToStableMs / tickMs)).toSorted((a, b) => a - b);
  const differences = Array.from({ length: (ticks.at(-1) ?? 0) + 1 }, (_, limit) => {
    const observed = ticks.filter((tick) => tick <= limit).length / ticks.length;
    const predicted = sumBy(distribution, ([tick, probability]) =>
      tick <= limit ? probability : 0,
    );
    return Math.abs(observed - predicted);
  });
  return {
    ticks,
    difference: Math.max(0, ...differences),
    criticalValue: Math.sqrt(Math.log(2 / ksTestSignificanceLevel) / (2 * runs.length)),
  };
}
