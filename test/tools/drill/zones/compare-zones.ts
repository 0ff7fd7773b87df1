/**
 * Compares the simulation of a timeline with five real etcd servers in three zones.
 *
 * The targets are that a predicted chance is within 15 points of the measured one, and a predicted mean
 * outage within 10%. With 50 trials, a measured mean has a standard error of about 4%, so a case can miss
 * by chance. Such a case gets twice as many further trials, and is then judged on all of them.
 */

import { mean, meanBy, range } from "es-toolkit";

import { selectVariantForEtcdVersion } from "#checker/analysis/logs/history/versions.ts";
import { check } from "#checker/library/check-variant.ts";
import { readTimelineCases } from "#checker/model-check/options/timeline/read-timeline.ts";
import type { Timeline } from "#checker/model-check/options/timeline/timeline.ts";
import { inspectEtcdBinary, type EtcdServerSettings } from "#test/tools/drill/cluster.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { runTrial, type TrialResult } from "./trial.ts";
import { ZoneCluster } from "./zone-cluster.ts";

const topology = {
  format: "quorate-scenario",
  version: 2,
  zones: { a: ["a1", "a2"], b: ["b1", "b2"], c: ["c1"] },
  roundTrips: { "a--b": "30ms", c: "70ms" },
} as const;

/** The three short faults are near the limit at which elections begin, where an error would show most. */
const scenarios: readonly ScenarioFile[] = [
  { ...topology, timeline: [{ pause: "leader", for: "1.2s" }] },
  { ...topology, timeline: [{ stallDisk: "leader", for: "1.1s" }] },
  { ...topology, timeline: [{ crash: "leader", for: "3s" }] },
  { ...topology, timeline: [{ partition: "leader-zone", for: "5s" }] },
  { ...topology, timeline: [{ partition: "leader-zone", for: "700ms" }], writesPerSecond: 20 },
];

/** If the machine is so busy that we are delayed by a whole tick, the servers probably are too. */
const maxSchedulingDelayMs = 100;

const maxChanceError = 0.15;
const maxRelativeMeanError = 0.1;

export interface ZoneDrillOptions {
  /** The path of an etcd server, version 3.4 or later. */
  readonly etcd: string;
  readonly trials: number;
  /** The number of clusters that run at once. Each needs a fifth of a core, and 700 MB of temporary files. */
  readonly clusters: number;
  /** Whether a case that misses a target gets further trials. */
  readonly repeatsMisses: boolean;
  /** After this time, no further trial begins. */
  readonly maxSeconds?: number;
  readonly onTrial?: (fault: string, result: TrialResult) => void;
}

interface DrillCase {
  readonly timeline: Timeline;
  readonly predicted: { readonly chance: number; readonly meanMs: number };
  readonly trials: TrialResult[];
  overloadedTrials: number;
}

/** Returns a line for each case, and the lines of those that miss a target. */
export async function compareZonesWithModel(options: ZoneDrillOptions) {
  const settings: EtcdServerSettings = {
    binary: inspectEtcdBinary(options.etcd),
    heartbeatMs: 100,
    electionMs: 1000,
    preVote: true,
    tickAdvance: true,
    logger: "zap",
  };
  const variant = selectVariantForEtcdVersion(settings.binary.version, settings)!;
  // The predictions come first, so that they do not compete with the servers for the CPU.
  const cases: DrillCase[] = [];
  for (const scenario of scenarios) cases.push(await predict(variant, scenario));

  const drill = {
    ...options,
    settings,
    deadlineMs: Date.now() + 1000 * (options.maxSeconds ?? Infinity),
  };
  await measure(cases, options.trials, drill);
  if (options.repeatsMisses) await measure(cases.filter(missesTarget), 2 * options.trials, drill);

  const heading = `Servers: etcd ${settings.binary.version}. Model: ${variant}.`;
  return {
    summary: [heading, ...cases.map(describeCase)],
    misses: cases.filter(missesTarget).map(describeCase),
  };
}

async function predict(variant: string, scenario: ScenarioFile): Promise<DrillCase> {
  const { summary } = await check(variant, { scenario });
  const { timeline, meanMs } = summary.properties["RecoveryTime"]!.recovery!;
  return {
    timeline: readTimelineCases({ scenario })[0]!.timeline,
    predicted: { chance: timeline!.leaderChange.value, meanMs: meanMs!.value },
    trials: [],
    overloadedTrials: 0,
  };
}

/** Adds `count` trials to each case. The cases take turns, so that a busy minute affects all alike. */
async function measure(
  cases: readonly DrillCase[],
  count: number,
  drill: ZoneDrillOptions & { readonly settings: EtcdServerSettings; readonly deadlineMs: number },
): Promise<void> {
  const { clusters, settings, deadlineMs, onTrial } = drill;
  const pending = range(count).flatMap(() => cases);
  const names = Object.values(topology.zones).flat();
  const workers = range(Math.min(clusters, pending.length)).map(async () => {
    const cluster = await ZoneCluster.start(names, cases[0]!.timeline.roundTripsMs, settings);
    try {
      while (pending.length > 0 && Date.now() < deadlineMs) {
        const drillCase = pending.pop()!;
        const { timeline, trials } = drillCase;
        const result = await runTrial(cluster, timeline);
        if (result.schedulingDelayMs <= maxSchedulingDelayMs) trials.push(result);
        else drillCase.overloadedTrials += 1;
        onTrial?.(timeline.faults[0]!.description, result);
      }
    } finally {
      // After an error, the other clusters stop too.
      pending.length = 0;
      await cluster.close();
    }
  });
  await Promise.allSettled(workers);
  await Promise.all(workers);
}

function summarizeTrials({ trials }: DrillCase) {
  const outagesMs = trials.map(({ outageMs }) => outageMs);
  const meanMs = mean(outagesMs);
  const variance = meanBy(outagesMs, (ms) => (ms - meanMs) ** 2);
  return {
    chance: meanBy(trials, ({ hasElection }) => Number(hasElection)),
    meanMs,
    marginMs: 1.96 * Math.sqrt(variance / (trials.length - 1)),
  };
}

function missesTarget(drillCase: DrillCase): boolean {
  const { predicted } = drillCase;
  const measured = summarizeTrials(drillCase);
  return (
    drillCase.trials.length === 0 ||
    Math.abs(predicted.chance - measured.chance) > maxChanceError ||
    Math.abs(predicted.meanMs - measured.meanMs) > maxRelativeMeanError * measured.meanMs
  );
}

function describeCase(drillCase: DrillCase): string {
  const { timeline, predicted, trials, overloadedTrials } = drillCase;
  const measured = summarizeTrials(drillCase);
  const percent = (chance: number) => `${Math.round(100 * chance)}%`;
  const seconds = (ms: number) => `${(ms / 1000).toFixed(2)} s`;
  return [
    `${timeline.faults[0]!.description}, ${trials.length} trials (${overloadedTrials} more were discarded for overload):`,
    `leader changes in ${percent(measured.chance)} (predicted ${percent(predicted.chance)}),`,
    `mean outage ${seconds(measured.meanMs)} ± ${seconds(measured.marginMs)} (predicted ${seconds(predicted.meanMs)})`,
  ].join(" ");
}
