/** Compares the rejoins measured on real servers, and the servers' logs, with the model. */

import { join } from "node:path";

import { countBy, mean, sumBy } from "es-toolkit";

import { simulateRecovery } from "#test/checker/model-check/methods/simulation/simulate.support.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { selectVariantForEtcdVersion } from "#checker/analysis/logs/history/versions.ts";
import { memberNames, type EtcdServerSettings } from "./cluster.ts";
import { runKsTest, type TickDistribution } from "./ks-test.ts";
import type { RejoinBatch, RejoinRun } from "./rejoin.ts";
import { readLogHistoryOrThrow } from "#test/checker/analysis/incident/helpers.ts";
import { explainIncident } from "#checker/analysis/incident/incident.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { validateLogs } from "#checker/analysis/incident/invariants/validate.ts";

interface Comparison {
  /** The number of runs that matched the model's scenario on a machine that was not overloaded. */
  readonly comparedRuns: number;
  readonly summary: string[];
  /** The observations that contradict the model. */
  readonly differences: string[];
}

/**
 * The allowed difference between a measured time and the model's prediction, in ticks. A tolerance
 * is needed because real members do not tick in phase.
 */
const toleranceTicks = 1;
/** The probability below which a measurement is considered to contradict the model. */
const minProbability = 1e-5;
/** With fewer runs, the critical value exceeds 0.3 and the test has little power. */
const minRunsForKsTest = 30;
/**
 * The largest fraction of runs that may be excluded because the machine was overloaded. Overload
 * affects long runs more often than short ones, so excluding more would bias the test.
 */
const maxOverloadedFraction = 0.1;

export async function compareRejoinsWithModel(
  batches: readonly RejoinBatch[],
  settings: EtcdServerSettings,
): Promise<Comparison> {
  const { binary, heartbeatMs, electionMs, preVote, isPreVoteLate = false } = settings;
  const variant = selectVariantForEtcdVersion(binary.version, settings);
  if (variant === null) throw new Error(`etcd ${binary.version} is not modeled`);
  const distribution =
    preVote && !isPreVoteLate
      ? null
      : await predictRecoveryTicks(variant, Math.floor(electionMs / heartbeatMs));
  const runs = batches.flatMap((batch) => batch.runs);
  const comparison = compareRuns(runs, distribution, heartbeatMs);
  comparison.summary.unshift(`Servers: etcd ${binary.version}. Model: ${variant}.`);
  // With late PreVote, a member changes its settings between its campaigns and its return.
  for (const { logDirectory, runs: own } of isPreVoteLate ? [] : batches) {
    const problem = await findLogProblem(logDirectory, variant, own);
    if (problem !== null) comparison.differences.push(`${logDirectory}: ${problem}`);
  }
  return comparison;
}

/**
 * The latency between servers on one machine, in ms. It must vary: with PreVote, a grant and a rejection
 * race to the same member, and without latency the same one would always win.
 */
export const localLatency = [0.5, 1.5] as const;

/**
 * Estimates the distribution of the recovery time in the scenario `rejoin`, on one machine. Runs are
 * split for twelve election timeouts, by when a recovery is about as rare as `minProbability`.
 */
export async function predictRecoveryTicks(
  variant: string,
  electionTick: number,
  runs = 20_000,
): Promise<TickDistribution> {
  const setup = buildModelSetup(variant, { electionTick });
  const atLeastMs = 12 * electionTick * setup.scenario.tickMs;
  return (await simulateRecovery(setup, { runs, atLeastMs, latency: localLatency })).distribution;
}

/**
 * Compares measured runs with the model.
 *
 * @param distribution - The predicted recovery times, or null for PreVote, with which the model's
 *   leader is never disturbed (`ElectionRounds:0` and `StepDowns:0` hold in the scenario
 *   `partition`).
 */
export function compareRuns(
  allRuns: readonly RejoinRun[],
  distribution: TickDistribution | null,
  tickMs: number,
): Comparison {
  const matching = allRuns.filter((run) => run.matchesScenario);
  const runs = matching.filter((run) => !run.wasOverloaded);
  const overloaded = matching.length - runs.length;
  const summary = [
    `Compared ${runs.length} of ${allRuns.length} runs ` +
      `(${allRuns.length - matching.length} began in another state, ${overloaded} were overloaded).`,
  ];
  const differences = runs
    .filter((run) => !isRunPossible(run, distribution, tickMs))
    .map((run) => `the model does not allow this run: ${JSON.stringify(run)}`);
  const comparison = { comparedRuns: runs.length, summary, differences };
  if (runs.length === 0) return comparison;

  const deposed = runs.filter((run) => run.stepDowns > 0).length;
  summary.push(`The leader stepped down in ${deposed} of them.`);
  if (distribution === null) return comparison;

  const sample = runs.map((run) => countTicks(run, tickMs));
  const predictedMean = sumBy(distribution, ([ticks, probability]) => ticks * probability);
  summary.push(
    `Mean recovery time: ${mean(sample).toFixed(2)} ticks (model: ${predictedMean.toFixed(2)}). ` +
      `Longest: ${Math.max(...sample)} ticks.`,
  );
  if (runs.length < minRunsForKsTest || overloaded > maxOverloadedFraction * matching.length) {
    summary.push(`Comparing distributions needs ${minRunsForKsTest} runs on an idle machine.`);
    return comparison;
  }
  const { difference, criticalValue, passes } = runKsTest(sample, distribution);
  summary.push(
    `Kolmogorov-Smirnov distance: ${difference.toFixed(3)} (critical value: ${criticalValue.toFixed(3)}).`,
  );
  if (!passes) differences.push("the recovery times do not follow the model's distribution");
  return comparison;
}

const countTicks = ({ timeToStableMs }: RejoinRun, tickMs: number): number =>
  Math.ceil(timeToStableMs / tickMs);

/** The times of the comparable runs of a drill, as in test/golden/rejoins-*.json. */
export type RecordedTimes = ReturnType<typeof summarizeTimes>;

export function summarizeTimes(batches: readonly RejoinBatch[], settings: EtcdServerSettings) {
  const { binary, heartbeatMs, electionMs } = settings;
  const runs = batches
    .flatMap((batch) => batch.runs)
    .filter((run) => run.matchesScenario && !run.wasOverloaded);
  return {
    etcd: binary.version,
    variant: selectVariantForEtcdVersion(binary.version, settings)!,
    heartbeatMs,
    electionMs,
    rejoins: runs.length,
    meanMs: Math.round(mean(runs.map((run) => run.timeToStableMs))),
    /** How many rejoins took how many ticks, rounded up, to the stable leader's election. */
    ticks: countBy(runs, (run) => countTicks(run, heartbeatMs)),
  };
}

function isRunPossible(
  { campaigns, elections, stepDowns, startupMs, timeToStableMs }: RejoinRun,
  distribution: TickDistribution | null,
  tickMs: number,
): boolean {
  if (distribution === null) return campaigns === 0 && elections === 0 && stepDowns === 0;
  const measuredTicks = timeToStableMs / tickMs;
  // The recovery may begin at any time during the startup, so it took at most this long.
  const ticksSinceRestart = (startupMs + timeToStableMs) / tickMs;
  const minTicks = distribution[0]![0];
  const tailProbability = sumBy(distribution, ([ticks, probability]) =>
    ticks >= measuredTicks - toleranceTicks ? probability : 0,
  );
  return (
    elections > 0 &&
    ticksSinceRestart >= minTicks - toleranceTicks &&
    tailProbability > minProbability
  );
}

/** Returns null if a cluster's logs violate no invariant, and `variant` reproduces their longest outage. */
async function findLogProblem(
  logDirectory: string,
  variant: string,
  runs: readonly RejoinRun[],
): Promise<string | null> {
  const history = await readLogHistoryOrThrow(
    ...memberNames.map((member) => join(logDirectory, `${member}.log`)),
  );
  const report = validateLogs(history);
  if (report.verdict !== "consistent") return JSON.stringify(report);
  const {
    report: { match: search },
    match,
  } = await explainIncident(history, {}, new Limits());
  if (search === null)
    return runs.some((run) => run.stepDowns > 0) ? "no outage was found for a step-down" : null;
  // A trace must also match the timestamps, which an overloaded machine delays.
  if (match === null) return runs.some((run) => run.wasOverloaded) ? null : search.text;
  const { trace } = match;
  return trace.variant === variant ? null : `the logs identify ${trace.variant}, not ${variant}`;
}
