/** Do real servers take as long as the model's odds say? A test that can fail, and what it cannot see. */

import type { Odds } from "../../traces/schema/documents.ts";
import type { DrillRow, DrillRun } from "../../traces/schema/drill.ts";
import { drillFaults } from "./faults.ts";

/** How often the test finds a difference though there is none. */
export const significanceLevel = 0.01;

/** With fewer, chance alone moves a share of the runs by more than 30 percentage points. */
export const minRunsForKsTest = 30;

/** A busy machine disturbs long runs more often than short ones, so few may be left out. */
const busyShareMax = 0.1;

export interface ComparableRuns {
  /** They began as the model does, and nothing else happened. */
  readonly runs: readonly DrillRun[];
  /** How many others began so, but while the machine was busy. */
  readonly busy: number;
  /** Are the runs enough, and typical, so that the odds can be compared with them? */
  readonly isTypical: boolean;
}

/**
 * In the model, a member that was away comes back behind the others' log and, if it campaigned, one term
 * ahead. A real one may have campaigned twice.
 */
export function selectComparableRuns({
  fault,
  preVote,
  runs,
}: Pick<DrillRow, "fault" | "preVote" | "runs">): ComparableRuns {
  const isAway = drillFaults[fault].lasts === "untilCampaign";
  const alike = runs.filter(
    ({ soloCampaigns, wroteMeanwhile }) =>
      !isAway || (wroteMeanwhile && soloCampaigns === (preVote ? 0 : 1)),
  );
  const calm = alike.filter(({ wasBusy }) => !wasBusy);
  const busy = alike.length - calm.length;
  return {
    runs: calm,
    busy,
    isTypical: calm.length >= minRunsForKsTest && busy <= busyShareMax * alike.length,
  };
}

export interface KsTestResult {
  /** Ticks that had begun when the stable leader was elected, of each run, ascending. */
  readonly ticks: readonly number[];
  /**
   * "Stable within t ticks" is true of a share of the runs, and has a probability in the model. This is by
   * how much the two differ for the t where they differ most.
   */
  readonly difference: number;
  /** By how much they may differ by chance. */
  readonly byChance: number;
}

export const passesKsTest = ({ difference, byChance }: KsTestResult): boolean =>
  difference <= byChance;

/** The test of Kolmogorov and Smirnov, with the bound of Dvoretzky, Kiefer, Wolfowitz and Massart. */
export function runKsTest(runs: readonly DrillRun[], { distribution, tickMs }: Odds): KsTestResult {
  const ticks = runs.map((run) => Math.ceil(run.timeToStableMs / tickMs)).toSorted((a, b) => a - b);
  const differences = Array.from({ length: (ticks.at(-1) ?? 0) + 1 }, (_, most) => {
    const share = ticks.filter((one) => one <= most).length / ticks.length;
    const probability = distribution.reduce(
      (sum, [one, part]) => (one <= most ? sum + part : sum),
      0,
    );
    return Math.abs(share - probability);
  });
  return {
    ticks,
    difference: Math.max(0, ...differences),
    byChance: Math.sqrt(Math.log(2 / significanceLevel) / (2 * runs.length)),
  };
}
