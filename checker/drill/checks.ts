/** Compares the measurements and logs of a drill with the model's prediction. */

import { explain } from "../../traces/logs/diagnosis/explain.ts";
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
import { canKeepInitialLeader, analyzeProgressProperties } from "../analysis/progress.ts";
import type { ClusterSearchResult } from "../analysis/progress.ts";
import { evaluateInvariants } from "../check/evaluate.ts";
import { computeOdds } from "../check/odds.ts";
import { resolveLimits } from "../check/search-context.ts";
import type { SearchContext } from "../check/search-context.ts";
import { withProgressReductions } from "../check/plan.ts";
import { resolveSetup, resolveVariant } from "../check/setup.ts";
import type { ModelSetup, SetupOptions } from "../check/setup.ts";
import type { WorstCaseMetric } from "../properties/properties.ts";
import { unwrap } from "../usage-error.ts";
import {
  runKsTest,
  passesKsTest,
  selectComparableRuns,
  minRunsForKsTest,
  significanceLevel,
} from "./ks-test.ts";
import type { ComparableRuns } from "./ks-test.ts";
import { hasInconclusiveClients } from "./clients.ts";
import type { DrillFault } from "./faults.ts";
import { electionTickOf } from "./servers.ts";
import type { ServerSettings } from "./servers.ts";

/** A livelock is found early, whereas verifying a bound needs a complete search. */
const maxStates = { unbounded: 400_000, bounded: 3_000_000 } as const;
/** A bound that takes longer to find is reported as unknown. */
const maxSeconds = 60;

/**
 * Predicts the outcome of a fault by exploring its scenario in the model.
 *
 * Worst cases assume that each message arrives before its receiver's next tick, as on loopback. The
 * recovery time distribution assumes a synchronous network, and is computed only for a restart
 * without PreVote.
 */
export async function predictDrillOutcome(
  fault: DrillFault,
  setting: ServerSettings,
  run: SearchContext,
): Promise<DrillPrediction> {
  const { variant, preVote, heartbeatMs } = setting;
  const scenario = fault.start(preVote, electionTickOf(setting));
  const setupUnder = (searchConfig: SetupOptions["searchConfig"] & object): ModelSetup => {
    const times = { electionTick: electionTickOf(setting), tickMs: heartbeatMs };
    return resolveSetup(variant, { scenario, ...times, searchConfig });
  };
  const isPartition = scenario === "partition";
  const limits = resolveLimits({
    maxStates: isPartition ? maxStates.bounded : maxStates.unbounded,
    maxSeconds,
  });
  const explored = async (setup: ModelSetup): Promise<ClusterSearchResult> =>
    (
      await evaluateInvariants(
        { ...setup, searchConfig: withProgressReductions(setup.searchConfig) },
        [],
        true,
        { ...run, limits },
      )
    ).explored;
  const within = createWorstCaseLookup(await explored(setupUnder({ delay: 0 })));
  const syncResult = await explored(setupUnder({ delay: "sync" }));
  const mayStay = canKeepInitialLeader(
    syncResult,
    ({ localStates, shared }) =>
      shared.remainingBudget.partitions === 0 &&
      localStates.every(({ paused }) => paused === undefined),
  );
  return {
    scenario: typeof scenario === "string" ? scenario : scenario.name,
    odds: preVote || fault.ends !== "restarts" ? null : computeOdds(setupUnder({ delay: "sync" })),
    maxCampaigns: within("ElectionRounds"),
    maxStepDowns: within("StepDowns"),
    maxTicks: within("TimeToStableLeader"),
    minElections: mayStay === null ? null : Number(!mayStay),
    maxElections: within("Elections"),
    maxStepDownsSync: createWorstCaseLookup(syncResult)("StepDowns"),
  };
}

function createWorstCaseLookup(
  explored: ClusterSearchResult,
): (name: WorstCaseMetric) => DrillPrediction["maxTicks"] {
  const { worst } = analyzeProgressProperties(explored);
  return (asked) => worst.find(({ name }) => name === asked)?.worst ?? null;
}

/** The tolerance of a measured time, in ticks. The clocks of real members are not in phase. */
const toleranceTicks = 1;
/** A measurement with a lower probability than this is taken to contradict the model. */
const minProbability = 1e-5;

export const drillAssumptions = [
  "Bounds assume that a message arrives before its receiver's next tick. Probabilities assume that it " +
    "arrives before any member's next tick.",
  `A time may differ from the model's by ${toleranceTicks} tick, as real members do not tick at the same moments. ` +
    `Within that, each must have a probability above ${minProbability}.`,
  `From ${minRunsForKsTest} runs on, all times together are compared with the odds (Kolmogorov-Smirnov test, level ` +
    `${significanceLevel * 100} %).`,
] as const;

/** Evaluates every check that applies to the drill. */
export function compareDrillWithModel(
  { fault, preVote, runs, logs, model, clients }: Omit<DrillConfigurationResult, "checks">,
  tickMs: number,
): readonly DrillCheckResult[] {
  const comparable = selectComparableRuns({ fault, preVote, runs });
  const check = (
    description: string,
    holds: (run: DrillRunMeasurements) => boolean,
  ): DrillCheckResult => ({
    description,
    holds: comparable.runs.every(holds),
  });
  const ofLogs = (
    description: string,
    holds: (logs: DrillLogAnalysis) => boolean,
  ): DrillCheckResult => ({
    description,
    holds: logs.every(holds),
  });
  const atMost = (
    what: string,
    max: DrillPrediction["maxTicks"],
    of: (run: DrillRunMeasurements) => number,
  ): readonly DrillCheckResult[] =>
    typeof max === "number" ? [check(`${what}: at most ${max}`, (run) => of(run) <= max)] : [];
  const { odds, maxTicks, maxCampaigns, maxStepDowns, minElections, maxElections } = model;
  const latestMs = maxTicks === 0 ? 0 : (Number(maxTicks) + toleranceTicks) * tickMs;
  return [
    ofLogs("every Raft line conforms to the model", ({ verdict }) => verdict === "conforming"),
    ofLogs(
      "every line is parsed, and no invariant is violated",
      ({ unparsed, violatedInvariants }) => unparsed === 0 && violatedInvariants.length === 0,
    ),
    ofLogs("every episode has a cause", ({ episodesWithoutCause }) => episodesWithoutCause === 0),
    ofLogs(
      "the logs identify the variant",
      ({ inferredVariant, variant }) => inferredVariant === variant,
    ),
    ...(minElections === 1
      ? [check("the leader is replaced", ({ elections }) => elections > 0)]
      : []),
    ...atMost("elections", maxElections, ({ elections }) => elections),
    ...atMost("campaigns", maxCampaigns, ({ campaigns }) => campaigns),
    ...atMost("step-downs", maxStepDowns, ({ stepDowns }) => stepDowns),
    ...(typeof maxTicks === "number"
      ? [
          check(
            `stable within ${maxTicks} ticks`,
            ({ timeToStableMs }) => timeToStableMs <= latestMs,
          ),
        ]
      : []),
    ...(odds === null ? [] : checkDistribution(comparable, odds)),
    ...(clients === undefined || hasInconclusiveClients({ clients })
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
  { runs, isTypical }: ComparableRuns,
  odds: RecoveryTimeOdds,
): readonly DrillCheckResult[] {
  const { distribution, tickMs } = odds;
  const likely = (ms: number): number =>
    distribution.reduce(
      (sum, [at, share]) => sum + (at >= ms / tickMs - toleranceTicks ? share : 0),
      0,
    );
  const first = distribution[0]?.[0] ?? 0;
  const isPossible = ({ timeToStableMs }: DrillRunMeasurements): boolean =>
    timeToStableMs >= (first - toleranceTicks) * tickMs && likely(timeToStableMs) > minProbability;
  return [
    { description: "each time is possible in the model", holds: runs.every(isPossible) },
    ...(isTypical
      ? [
          {
            description: "the times follow the model's distribution",
            holds: passesKsTest(runKsTest(runs, odds)),
          },
        ]
      : []),
  ];
}

/** Validation stops after this time, and the remaining lines count as unexplained. */
const maxValidationMs = 60_000;

/** Runs `explain` and `validate` on the members' logs and summarizes the results. */
export async function analyzeDrillLogs(
  logFiles: readonly string[],
  setting: ServerSettings,
): Promise<DrillLogAnalysis> {
  const history = unwrap(await readHistoryFromFiles(logFiles, { members: [] }), "drill");
  const { variant } = setting;
  const asked = { variant: resolveVariant(variant), electionTick: electionTickOf(setting) };
  const endMs = performance.now() + maxValidationMs;
  const { verdict, lines, firstImpossibleLine } = validateHistory(
    history,
    asked,
    () => performance.now() > endMs,
  );
  const explanation = explain(history, { ask: null });
  return {
    variant,
    inferredVariant: rankLikelyVariants(history)[0] ?? null,
    verdict,
    raftLines: lines.raft,
    unmatchedLines: lines.raft - lines.matched,
    firstImpossibleLine: firstImpossibleLine?.text ?? null,
    unparsed: explanation.sources.reduce((sum, { unknown }) => sum + unknown, 0),
    episodes: explanation.episodes.length,
    episodesWithoutCause: explanation.complete ? 0 : explanation.missing.length,
    violatedInvariants: explanation.checks.filter(({ holds }) => !holds).map(({ name }) => name),
  };
}
