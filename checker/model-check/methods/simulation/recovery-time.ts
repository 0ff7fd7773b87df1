/**
 * Estimates `RecoveryTime`, the time until a cluster has a stable leader, from independent batches of
 * simulated runs.
 *
 * Long recoveries are rare, so plain simulation would say little about the 99th percentile. We
 * therefore *split* runs: whenever few runs of a batch are still going, each is replaced by two copies
 * of half its weight. For example, once only 50 of 600 runs have no stable leader yet, they become 100
 * runs that each count as 1 in 1,200. That leaves the mean and every probability unbiased, and spends
 * more of the work on the slow runs.
 */

import { range, sumBy, uniq } from "es-toolkit";

import { LimitReachedError, type Limits } from "#checker/core/explore/limits.ts";
import { weaken } from "#checker/core/findings/finding.ts";
import { ofKind, ProofFailure, type Method } from "#checker/core/findings/method.ts";
import type { Reason } from "#checker/core/findings/reasons.ts";
import type { SearchStatistics } from "#checker/core/findings/search-statistics.ts";
import type { RecoveryTimeProperty } from "#checker/core/properties/properties.ts";
import { Random } from "#checker/core/random.ts";
import type { LatencyScope } from "#checker/model-check/methods/scopes.ts";
import { pickDefined } from "#traces/util/pick-defined.ts";
import {
  computeLatencyRange,
  Simulator,
  type LeftOutMember,
  type SimulatedRun,
} from "./simulator.ts";
import { isRarelyReached, minBatches, summarizeBatches, type Sample } from "./statistics.ts";

interface EndedRun extends Sample {
  /** A member that knew of no leader although one was stable, if there was such a member. */
  readonly leftOut: LeftOutMember | null;
}

/** A run that has no stable leader after this many election timeouts is given up. */
const horizonTimeouts = 200;

export const recoverySimulation: Method<RecoveryTimeProperty, LatencyScope> = {
  name: "simulation",
  kind: "sample",
  accepts: ofKind("recoveryTime"),

  async run({ setup, scope: { latencyMs, seed, effort }, properties }, limits) {
    const latency = computeLatencyRange(latencyMs);
    const simulator = new Simulator(setup, latency, new Random(seed).drawFraction);
    const durationsMs = properties.flatMap(({ atLeastMs }) => atLeastMs ?? []);

    const sampled = await sampleBatches(simulator, Math.max(0, ...durationsMs), effort, limits);
    const { batches, stopReason } = sampled;
    const { steps, panic } = simulator;
    const failure = pickDefined(sampled, ["failure"]);
    const searches = [{ states: steps, stopReason, ...failure, ...(panic !== null && { panic }) }];
    if (batches.length < minBatches) return { findings: [], searches };

    const estimate = {
      latencyMs,
      horizonMs: getHorizonMs(simulator),
      ...summarizeBatches(batches, simulator.tickMs, durationsMs),
    };
    const reasons = listReasonsForUnknown(sampled, simulator);
    const notes = describeUnlinkedMembers(sampled, simulator);
    const findings = properties.map((property) => {
      const atLeast = estimate.atLeast.filter(({ ms }) => ms === property.atLeastMs).slice(0, 1);
      const ownEstimate = { ...estimate, atLeast };
      return weaken({ property, verdict: "estimated", estimate: ownEstimate, notes }, reasons);
    });
    return { findings, searches };
  },
};

const getHorizonMs = ({ timeoutMs }: Simulator): number => horizonTimeouts * timeoutMs;

/** Lists the reasons why the estimate alone would mislead. Any of them makes the result unknown. */
function listReasonsForUnknown(
  { batches, stopReason }: SampledBatches,
  simulator: Simulator,
): Reason[] {
  const reasons: Reason[] = [];
  if (stopReason !== null)
    reasons.push({ kind: "methodStopped", method: "simulation", limit: stopReason });

  const samples = batches.flat();
  const count = sumBy(samples, ({ ms }) => Number(ms === Infinity));
  const horizonMs = getHorizonMs(simulator);
  if (count > 0) reasons.push({ kind: "unrecoveredRuns", count, runs: samples.length, horizonMs });

  // A leader that ignores a rejoining member is stable after 0 s, which would look like the best result.
  const ignored = samples.find(({ leftOut }) => leftOut?.hasLinkToLeader)?.leftOut;
  if (ignored)
    reasons.push({
      kind: "leftOutMember",
      member: simulator.cluster.members[ignored.id - 1]!.name,
    });
  return reasons;
}

/**
 * Notes the members whose link to the leader is broken. No version of Raft could tell them about it, so
 * they do not make the result unknown.
 */
function describeUnlinkedMembers({ batches }: SampledBatches, { cluster }: Simulator): string[] {
  const names = batches
    .flat()
    .flatMap(({ leftOut }) =>
      leftOut?.hasLinkToLeader === false ? cluster.members[leftOut.id - 1]!.name : [],
    );
  return uniq(names).map(
    (name) =>
      `${name} was left without a leader in simulated runs, because its link to the stable leader is broken. The time covers only the other members`,
  );
}

// The number and size of the batches

interface SampledBatches {
  /** If a limit was reached, these are the batches that are complete. */
  readonly batches: readonly (readonly EndedRun[])[];
  readonly stopReason: SearchStatistics["stopReason"];
  /** Why the simulation has given up, in which case there is no batch. */
  readonly failure?: string;
}

const minBatchSize = 16;
const maxBatchSize = 1000;
/** The number of steps that a batch should take. `chooseBatchSize` derives the number of runs from it. */
const stepsPerBatch = 100_000;

const defaultBatchCount = 20;
/** More batches tighten the upper bound on a probability that is too small to measure. */
const batchesForRareDuration = 40;
/**
 * Computing a new state costs as much as hundreds of cached steps. Beyond this many states, we stop at
 * `minBatches`.
 */
const affordableStates = 50_000;

/**
 * Simulates batches until there are enough, or a limit is reached.
 *
 * @param longestMs - The longest recovery time whose probability must be estimated, or 0.
 * @param effort - Scales the size of a batch. 1 is the default size.
 */
async function sampleBatches(
  simulator: Simulator,
  longestMs: number,
  effort: number,
  limits: Limits,
): Promise<SampledBatches> {
  const batches: EndedRun[][] = [];
  const countWantedBatches = (): number => {
    if (simulator.graph.size >= affordableStates) return minBatches;
    if (isRarelyReached(batches, longestMs)) return batchesForRareDuration / Math.min(1, effort);
    return defaultBatchCount;
  };
  try {
    const batchSize = await chooseBatchSize(simulator, effort, limits);
    while (batches.length < countWantedBatches())
      batches.push(await simulateBatch(simulator, batchSize, longestMs, limits));
    return { batches, stopReason: null };
  } catch (error) {
    if (error instanceof ProofFailure)
      return { batches: [], stopReason: null, failure: error.message };
    if (!(error instanceof LimitReachedError)) throw error;
    return { batches, stopReason: error.stopReason };
  }
}

/** Simulates a small pilot batch, to learn how many runs take about `stepsPerBatch` steps. */
async function chooseBatchSize(simulator: Simulator, effort: number, limits: Limits) {
  const pilot = await simulateBatch(simulator, minBatchSize, 0, limits);
  // A run that never recovers costs all of its ticks, even if no member is up to take a step.
  const horizonTicks = getHorizonMs(simulator) / simulator.tickMs;
  const idleTicks = sumBy(pilot, ({ ms }) => (ms === Infinity ? horizonTicks : 0));
  const pilotCost = Math.max(simulator.steps, idleTicks);

  const affordableSize = Math.min(maxBatchSize, (minBatchSize * stepsPerBatch) / pilotCost);
  return Math.max(minBatchSize, Math.round(effort * affordableSize));
}

// One batch

/**
 * Simulates `size` runs side by side, one tick at a time, and splits the slow ones.
 *
 * @param splitUntilMs - The longest recovery time whose probability must be estimated, or 0.
 */
export async function simulateBatch(
  simulator: Simulator,
  size: number,
  splitUntilMs: number,
  limits: Limits,
): Promise<EndedRun[]> {
  const horizonMs = getHorizonMs(simulator);
  const samples: EndedRun[] = [];
  let runs = range(size).map(() => simulator.start());
  let splits = 0;
  let weight = 1 / size;
  for (let nowMs = 0; runs.length > 0 && nowMs < horizonMs; nowMs += simulator.tickMs) {
    await limits.pollOrThrow(simulator.graph.size);
    while (runs.length <= getSplitThreshold(splits, nowMs < splitUntilMs) * size) {
      runs = [...runs, ...runs.map((run) => run.copy())];
      splits += 1;
      weight /= 2;
    }

    runs = runs.filter((run) => {
      const isStable = run.advance();
      if (isStable)
        samples.push(toSample(run, run.electedMs ?? 0, weight, run.findLeftOutMember()));
      return !isStable;
    });
  }
  return [...samples, ...runs.map((run) => toSample(run, Infinity, weight, null))];
}

/**
 * Returns the fraction of a batch at which its remaining runs are split again, or 0 for never. The
 * first three splits give enough runs for the 99th percentile. The later ones serve a rare duration,
 * whose probability needs only one digit.
 */
function getSplitThreshold(splitsSoFar: number, awaitsRareDuration: boolean): number {
  if (splitsSoFar < 3) return 1 / 12;
  return splitsSoFar < 20 && awaitsRareDuration ? 1 / 32 : 0;
}

function toSample(run: SimulatedRun, ms: number, weight: number, leftOut: LeftOutMember | null) {
  return { ms, weight, campaigns: run.campaignsUntilElection, stepDowns: run.stepDowns, leftOut };
}
