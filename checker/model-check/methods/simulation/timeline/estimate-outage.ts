/**
 * Estimates what a timeline of faults costs, by running it up to 1,000 times with random timers.
 *
 * For example, if the leader is paused for 1.2 s, some runs elect a new leader and others do not. The
 * estimate gives the share that do, and the distribution of the time without commits. Its confidence
 * intervals cover the randomness of the runs, but not any difference between the model and real servers.
 */

import { range, sortBy } from "es-toolkit";

import type { Limits, StopReason } from "#checker/core/explore/limits.ts";
import { weaken } from "#checker/core/findings/finding.ts";
import { ofKind, type Method } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import type { Estimate, RecoveryTimeEstimate } from "#checker/core/findings/recovery-estimate.ts";
import type { RecoveryTimeProperty } from "#checker/core/properties/properties.ts";
import type { TimelineScope } from "#checker/model-check/methods/scopes.ts";
import {
  estimateProportion,
  maxUnseenRuns,
  summarizeBatches,
} from "#checker/model-check/methods/simulation/statistics.ts";
import type { TimedFault } from "#checker/model-check/options/timeline/timeline.ts";
import { recordTimelineRun } from "./record-timeline-run.ts";
import { timelineHorizonTimeouts } from "./timeline-run.ts";
import { TimelineSimulator, type RunOutcome } from "./timeline-simulator.ts";

/** The confidence intervals come from the spread between this many groups of runs (see statistics.ts). */
const batchCount = 20;
const minRuns = 40;
const maxRuns = 1000;
/** An estimate stops adding runs after this much work, which takes about a second. */
const maxCost = 1_000_000;

export const timelineSimulation: Method<RecoveryTimeProperty, TimelineScope> = {
  name: "simulation",
  kind: "sample",
  accepts: ofKind("recoveryTime"),

  async run({ setup, scope, properties }, limits) {
    const simulator = new TimelineSimulator(setup, scope.timeline);
    const { outcomes, stopReason } = await sampleRuns(simulator, scope, limits);

    const { steps, panic } = simulator.shared;
    const searches = [{ states: steps, stopReason, ...(panic !== null && { panic }) }];
    if (outcomes.length < minRuns) return { findings: [], searches };

    const reasons: Reason[] =
      stopReason === null
        ? []
        : [{ kind: "methodStopped", method: "simulation", limit: stopReason }];
    const notes = describeIneffectiveFaults(outcomes, scope.timeline.faults);
    const recordsRun = scope.recordsRun && stopReason === null;
    const findings = properties.map((property, i) => {
      const estimate = summarizeOutcomes(outcomes, simulator, property);
      // One recorded run is enough, so only the first property gets the trace.
      const hasTrace = recordsRun && i === 0;
      const evidence = hasTrace && {
        trace: recordTimelineRun(simulator, selectTypicalRun(outcomes), property),
      };
      return weaken({ property, verdict: "estimated", estimate, notes, ...evidence }, reasons);
    });
    return { findings, searches };
  },
};

/** Returns a multiple of `batchCount` outcomes. Their number does not depend on the machine's speed. */
async function sampleRuns(
  simulator: TimelineSimulator,
  { seed, effort }: TimelineScope,
  limits: Limits,
): Promise<{ outcomes: RunOutcome[]; stopReason: StopReason | null }> {
  const outcomes: RunOutcome[] = [];
  const needsMoreRuns = (): boolean =>
    outcomes.length < minRuns ||
    outcomes.length % batchCount !== 0 ||
    (outcomes.length < maxRuns * effort && simulator.cost < maxCost * effort);

  for (const runSeed of simulator.generateSeeds(seed)) {
    if (!needsMoreRuns()) break;
    const stopReason = await limits.poll(simulator.shared.graph.size);
    if (stopReason !== null)
      return { outcomes: outcomes.slice(outcomes.length % batchCount), stopReason };
    outcomes.push(simulator.simulate(runSeed));
  }
  return { outcomes, stopReason: null };
}

function summarizeOutcomes(
  outcomes: readonly RunOutcome[],
  simulator: TimelineSimulator,
  { atLeastMs }: RecoveryTimeProperty,
): RecoveryTimeEstimate {
  const { tickMs, timeoutMs } = simulator.shared;
  const runs = outcomes.length;
  const batches = range(batchCount).map((batch) =>
    outcomes
      .filter((_, i) => i % batchCount === batch)
      .map((outcome) => ({ ...outcome, weight: batchCount / runs })),
  );
  const summary = summarizeBatches(batches, tickMs, []);

  const estimateChance = (matches: (outcome: RunOutcome) => boolean): Estimate =>
    estimateProportion(outcomes.filter(matches).length, runs);
  // With too few runs, even the longest one may be below the percentile, so there is no upper limit.
  const ifEnoughRuns = (percentile: Estimate | null, level: number): Estimate | null =>
    runs * (1 - level) >= maxUnseenRuns ? percentile : null;
  return {
    ...summary,
    p90Ms: ifEnoughRuns(summary.p90Ms, 0.9),
    p99Ms: ifEnoughRuns(summary.p99Ms, 0.99),
    p999Ms: ifEnoughRuns(summary.p999Ms, 0.999),
    atLeast:
      atLeastMs === null
        ? []
        : [{ ms: atLeastMs, chance: estimateChance(({ ms }) => ms >= atLeastMs) }],
    unrecovered: estimateChance(({ ms }) => ms === Infinity),
    horizonMs: timelineHorizonTimeouts * timeoutMs,
    timeline: { runs, leaderChange: estimateChance(({ hasElection }) => hasElection) },
  };
}

function describeIneffectiveFaults(
  outcomes: readonly RunOutcome[],
  faults: readonly TimedFault[],
): string[] {
  return faults.flatMap((fault) => {
    const count = outcomes.filter(({ ineffectiveFaults }) =>
      ineffectiveFaults.includes(fault),
    ).length;
    if (count === 0) return [];
    const reason =
      fault.kind === "transfer"
        ? "its target already led, or no leader was running"
        : "no member or link matched its target";
    return `${fault.description} did not happen in ${count} of ${outcomes.length} runs, because ${reason}`;
  });
}

/** Selects the run with the median outage. If some runs had an election, it is one of those. */
function selectTypicalRun(outcomes: readonly RunOutcome[]): RunOutcome {
  const withElection = outcomes.filter(({ hasElection }) => hasElection);
  const sorted = sortBy(withElection.length > 0 ? withElection : outcomes, ["ms"]);
  return sorted[Math.floor(sorted.length / 2)]!;
}
