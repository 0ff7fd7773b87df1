/** Estimates what a timeline of faults costs: the chance of an election, and the time without commits. */

import { range, sumBy } from "es-toolkit";

import type { Estimate } from "#checker/core/findings/recovery-estimate.ts";
import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import { Random } from "#checker/core/random.ts";
import { followRun, recordFollowed } from "#checker/model-check/methods/record-run.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { createInitialState } from "#model/cluster/scenarios/initial-state.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { Simulator } from "./simulator.ts";
import { summarizeBatches } from "./statistics.ts";
import { TimelineRun } from "./timeline-run.ts";
import type { Timeline } from "./timeline.ts";

const batchCount = 20;

/** @param starts - They differ only in their leader. */
export function estimateOutages(
  starts: readonly ModelSetup[],
  timeline: Timeline,
  seed: number,
  effort: number,
) {
  let random = new Random(seed);
  const simulator = new Simulator(starts[0]!, [0, 0], () => random.drawFraction());
  const initialStates = starts.map(({ scenario, searchConfig }) =>
    createInitialState(simulator.cluster.rules, scenario, searchConfig).localStates.map((member) =>
      simulator.graph.intern(member),
    ),
  );
  let hasSkippedFault = false;
  const simulate = (start: number, isRecorded = false): TimelineRun => {
    const run = new TimelineRun(simulator, initialStates[start]!, timeline);
    if (isRecorded) run.recorded = [];
    if (run.run().hasSkippedFault) hasSkippedFault = true;
    return run;
  };

  const runs: {
    ms: number;
    campaigns: number;
    stepDowns: number;
    isElected: boolean;
    isDown: boolean;
  }[] = [];
  while (runs.length < 100 || (runs.length < 1000 * effort && simulator.steps < 1_000_000 * effort))
    for (let i = 0; i < batchCount; i += 1) {
      const run = simulate(Math.floor(random.drawFraction() * starts.length));
      const { outageMs: ms, campaignsUntilElection: campaigns, stepDowns } = run;
      runs.push({
        ms,
        campaigns,
        stepDowns,
        isElected: run.electedMs !== null,
        isDown: run.downSince !== null,
      });
    }

  const weight = batchCount / runs.length;
  const batches = range(batchCount).map((batch) =>
    runs.filter((_, i) => i % batchCount === batch).map((run) => ({ ...run, weight })),
  );
  const outage = summarizeBatches(batches, simulator.tickMs, []);
  return {
    runs: runs.length,
    steps: simulator.steps,
    states: simulator.graph.size,
    panic: simulator.panic,
    hasSkippedFault,
    samplesMs: runs.map(({ ms }) => Math.round(ms)),
    election: estimateShare(
      sumBy(runs, ({ isElected }) => Number(isElected)),
      runs.length,
    ),
    stillDown: estimateShare(
      sumBy(runs, ({ isDown }) => Number(isDown)),
      runs.length,
    ),
    outage,

    /** Records a new run, if possible one whose outage is at least the median. */
    recordSample() {
      random = new Random(seed);
      let run = simulate(0, true);
      for (let i = 0; i < 20 && run.outageMs < outage.medianMs!.value; i += 1)
        run = simulate(0, true);
      const { variant, scenario, searchConfig } = starts[0]!;
      const setup = {
        variant,
        scenario: { ...scenario, targets: simulator.cluster.rules.members, openEndedPauses: true },
        searchConfig: overrideSearchConfig(searchConfig, { delay: "async", skew: "async" }),
      } as const;
      const followed = followRun(setup, run.recorded!);
      const reason = `no leader can commit for ${Math.round(run.outageMs)} ms; ${followed.path.steps.length} of ${followed.steps.length} steps`;
      return recordFollowed(
        followed,
        { claim: { kind: "walk", property: "RecoveryTime" }, reason },
        getVariantSteps(variant),
      );
    },
  };
}

/** Wilson's interval, which stays honest if an event was never seen. */
function estimateShare(count: number, total: number): Estimate {
  const z = 1.96;
  const center = (count + z ** 2 / 2) / (total + z ** 2);
  const margin = (z * Math.sqrt((count * (total - count)) / total + z ** 2 / 4)) / (total + z ** 2);
  return {
    value: count / total,
    low: Math.max(0, center - margin),
    high: Math.min(1, center + margin),
  };
}
