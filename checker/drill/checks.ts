/**
 * Compares the measurements and logs of a drill (a fault injection experiment on real etcd servers)
 * with the model's prediction.
 */

import { sumBy } from "es-toolkit";

import { diagnoseLogHistory } from "../../traces/logs/diagnosis/explain.ts";
import type { RecoveryTimeOdds } from "../../traces/schema/documents.ts";
import type {
  DrillCheckResult,
  DrillPrediction,
  DrillConfigurationResult,
  DrillRunMeasurements,
  DrillLogAnalysis,
} from "../../traces/schema/drill.ts";
import { readHistoryFromFiles } from "../../traces/logs/ingest/read-files.ts";
import { validateHistory, rankLikelyVariants } from "../validate/validate.ts";
import { canStabilizeWithoutElection, analyzeProgressProperties } from "../analysis/progress.ts";
import type { ClusterSearchResult } from "../analysis/progress.ts";
import { evaluateInvariants } from "../check/evaluate.ts";
import { computeRecoveryTimeOdds } from "../check/odds.ts";
import { resolveSearchLimits } from "../check/search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { withProgressReductions } from "../check/plan.ts";
import { buildModelSetup, resolveVariant } from "../check/setup.ts";
import type { ModelSetupOptions } from "../check/setup.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import type { WorstCaseMetric } from "../properties/properties.ts";
import { unwrapOrThrowUsageError } from "../usage-error.ts";
import {
  runKsTest,
  passesKsTest,
  selectComparableDrillRuns,
  minRunsForKsTest,
  ksTestSignificanceLevel,
} from "./ks-test.ts";
import type { ComparableDrillRuns } from "./ks-test.ts";
import { isStaleReadCheckInconclusive } from "./clients.ts";
import type { DrillFault } from "./faults.ts";
import { electionTickOf } from "./servers.ts";
import type { EtcdServerSettings } from "./servers.ts";

/**
 * The maximum number of states to explore, depending on whether the worst case is expected to be
 * bounded. A partial search is enough to find a livelock, but proving a bound requires a complete
 * search.
 */
const maxStates = { unbounded: 400_000, bounded: 3_000_000 } as const;
/**
 * The time limit of a search. A worst-case value that is not determined within this limit is
 * reported as unknown.
 */
const maxSeconds = 60;

/**
 * Predicts the outcome of a fault by exploring its scenario in the model.
 *
 * Worst cases assume that each message arrives before its receiver's next tick, as it does on a
 * loopback interface. The recovery time distribution assumes a synchronous network, and is computed
 * only for a restart without PreVote.
 */
export async function predictDrillOutcome(
  fault: DrillFault,
  settings: EtcdServerSettings,
  context: SearchContext,
): Promise<DrillPrediction> {
  const { variant, preVote, heartbeatMs } = settings;
  const scenario = fault.scenario(preVote, electionTickOf(settings));
  const createSetup = (searchConfig: ModelSetupOptions["searchConfig"] & object): ModelSetup => {
    const timing = { electionTick: electionTickOf(settings), tickMs: heartbeatMs };
    return buildModelSetup(variant, { scenario, ...timing, searchConfig });
  };
  const isPartition = scenario === "partition";
  const limits = resolveSearchLimits({
    maxStates: isPartition ? maxStates.bounded : maxStates.unbounded,
    maxSeconds,
  });
  const explore = async (setup: ModelSetup): Promise<ClusterSearchResult> =>
    (
      await evaluateInvariants(
        { ...setup, searchConfig: withProgressReductions(setup.searchConfig) },
        [],
        true,
        { ...context, limits },
      )
    ).explored;
  const worstCaseOf = createWorstCaseLookup(await explore(createSetup({ delay: 0 })));
  const syncResult = await explore(createSetup({ delay: "sync" }));
  const canKeepLeader = canStabilizeWithoutElection(
    syncResult,
    ({ localStates, shared }) =>
      shared.remainingBudget.partitions === 0 &&
      localStates.every(({ paused }) => paused === undefined),
  );
  return {
    scenario: typeof scenario === "string" ? scenario : scenario.name,
    odds:
      preVote || fault.recovery !== "restarts"
        ? null
        : computeRecoveryTimeOdds(createSetup({ delay: "sync" })),
    maxCampaigns: worstCaseOf("ElectionRounds"),
    maxStepDowns: worstCaseOf("StepDowns"),
    maxTicks: worstCaseOf("TimeToStableLeader"),
    minElections: canKeepLeader === null ? null : Number(!canKeepLeader),
    maxElections: worstCaseOf("Elections"),
    maxStepDownsSync: createWorstCaseLookup(syncResult)("StepDowns"),
  };
}

function createWorstCaseLookup(
  explored: ClusterSearchResult,
): (name: WorstCaseMetric) => DrillPrediction["maxTicks"] {
  const { worst } = analyzeProgressProperties(explored);
  return (metric) => worst.find(({ name }) => name === metric)?.worst ?? null;
}

/**
 * The allowed difference between a measured time and the model's prediction, in ticks. A tolerance
 * is needed because real members do not tick in phase.
 */
const toleranceTicks = 1;
/** The probability below which a measurement is considered to contradict the model. */
const minProbability = 1e-5;

/**
 * The assumptions under which measurements are compared with the model. The report prints them.
 */
export const drillComparisonAssumptions = [
  "The bounds assume that each message arrives before its receiver's next tick. The probabilities assume that each message " +
    "arrives before any member's next tick.",
  `A measured time may differ from the model's by ${toleranceTicks} tick, because real members do not tick in phase. ` +
    `Within that tolerance, each time must have a probability above ${minProbability}.`,
  `With ${minRunsForKsTest} or more runs, the times are also compared with the model's distribution ` +
    `(Kolmogorov-Smirnov test, significance level ${ksTestSignificanceLevel * 100} %).`,
] as const;

/** Evaluates every check that applies to the drill. */
export function compareDrillWithModel(
  { fault, preVote, runs, logs, model, clients }: Omit<DrillConfigurationResult, "checks">,
  tickMs: number,
): readonly DrillCheckResult[] {
  const comparable = selectComparableDrillRuns({ fault, preVote, runs });
  const checkRuns = (
    description: string,
    holds: (run: DrillRunMeasurements) => boolean,
  ): DrillCheckResult => ({
    description,
    holds: comparable.runs.every(holds),
  });
  const checkLogs = (
    description: string,
    holds: (logs: DrillLogAnalysis) => boolean,
  ): DrillCheckResult => ({
    description,
    holds: logs.every(holds),
  });
  const atMost = (
    metric: string,
    max: DrillPrediction["maxTicks"],
    valueOf: (run: DrillRunMeasurements) => number,
  ): readonly DrillCheckResult[] =>
    typeof max === "number"
      ? [checkRuns(`the number of ${metric} is at most ${max}`, (run) => valueOf(run) <= max)]
      : [];
  const { odds, maxTicks, maxCampaigns, maxStepDowns, minElections, maxElections } = model;
  const latestMs = maxTicks === 0 ? 0 : (Number(maxTicks) + toleranceTicks) * tickMs;
  return [
    checkLogs("every Raft line conforms to the model", ({ verdict }) => verdict === "conforming"),
    checkLogs(
      "every line is parsed, and no invariant is violated",
      ({ unparsed, violatedInvariants }) => unparsed === 0 && violatedInvariants.length === 0,
    ),
    checkLogs(
      "quorate explain gives a complete diagnosis",
      ({ episodesWithoutCause }) => episodesWithoutCause === 0,
    ),
    checkLogs(
      "the logs identify the variant",
      ({ inferredVariant, variant }) => inferredVariant === variant,
    ),
    ...(minElections === 1
      ? [checkRuns("the leader is replaced", ({ elections }) => elections > 0)]
      : []),
    ...atMost("elections", maxElections, ({ elections }) => elections),
    ...atMost("election rounds", maxCampaigns, ({ campaigns }) => campaigns),
    ...atMost("step-downs", maxStepDowns, ({ stepDowns }) => stepDowns),
    ...(typeof maxTicks === "number"
      ? [
          checkRuns(
            `the leader is stable within ${maxTicks} ticks`,
            ({ timeToStableMs }) => timeToStableMs <= latestMs,
          ),
        ]
      : []),
    ...(odds === null ? [] : checkDistribution(comparable, odds)),
    ...(clients === undefined || isStaleReadCheckInconclusive({ clients })
      ? []
      : [
          {
            description: "no linearizable read returned stale data",
            holds: clients.linearizable.stale === 0,
          },
        ]),
  ];
}

function checkDistribution(
  { runs, isRepresentative }: ComparableDrillRuns,
  odds: RecoveryTimeOdds,
): readonly DrillCheckResult[] {
  const { distribution, tickMs } = odds;
  const tailProbability = (ms: number): number =>
    sumBy(distribution, ([ticks, probability]) =>
      ticks >= ms / tickMs - toleranceTicks ? probability : 0,
    );
  const minTicks = distribution[0]?.[0] ?? 0;
  const isPossible = ({ timeToStableMs }: DrillRunMeasurements): boolean =>
    timeToStableMs >= (minTicks - toleranceTicks) * tickMs &&
    tailProbability(timeToStableMs) > minProbability;
  return [
    {
      description: "each measured recovery time is possible in the model",
      holds: runs.every(isPossible),
    },
    ...(isRepresentative
      ? [
          {
            description: "the recovery times follow the model's distribution",
            holds: passesKsTest(runKsTest(runs, odds)),
          },
        ]
      : []),
  ];
}

/** The time limit of log validation. Lines that are not reached by then count as unmatched. */
const maxValidationMs = 60_000;

/** Runs `explain` and `validate` on the members' logs and summarizes the results. */
export async function analyzeDrillLogs(
  logFiles: readonly string[],
  settings: EtcdServerSettings,
): Promise<DrillLogAnalysis> {
  const history = unwrapOrThrowUsageError(
    await readHistoryFromFiles(logFiles, { members: [] }),
    "drill",
  );
  const { variant } = settings;
  const model = { variant: resolveVariant(variant), electionTick: electionTickOf(settings) };
  const endMs = performance.now() + maxValidationMs;
  const { verdict, lines, firstImpossibleLine } = validateHistory(
    history,
    model,
    () => performance.now() > endMs,
  );
  const explanation = diagnoseLogHistory(history, { remedyModel: null });
  return {
    variant,
    inferredVariant: rankLikelyVariants(history)[0] ?? null,
    verdict,
    raftLines: lines.raft,
    unmatchedLines: lines.raft - lines.matched,
    firstImpossibleLine: firstImpossibleLine?.text ?? null,
    unparsed: sumBy(explanation.sources, ({ unknown }) => unknown),
    episodes: explanation.episodes.length,
    episodesWithoutCause: explanation.complete ? 0 : explanation.missing.length,
    violatedInvariants: explanation.checks.filter(({ holds }) => !holds).map(({ name }) => name),
  };
}
