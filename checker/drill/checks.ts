/** Compares a drill with the model's answer: do the measured times and the members' logs fit? */

import { explain } from "../../traces/logs/diagnosis/explain.ts";
import type { Odds } from "../../traces/schema/documents.ts";
import type {
  DrillCheck,
  DrillPrediction,
  DrillRow,
  DrillRun,
  DrillLogAnalysis,
} from "../../traces/schema/drill.ts";
import { readHistory } from "../../traces/logs/ingest/read-files.ts";
import { validateHistory, rankLikelyVariants } from "../validate/validate.ts";
import { canKeepInitialLeader, analyzeProgress } from "../analysis/progress.ts";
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

/** A search finds early that a start has no bound, but must finish to prove one. */
const maxStates = { unbounded: 400_000, bounded: 3_000_000 } as const;
/** A bound that takes longer to find is reported as unknown. */
const maxSeconds = 60;

/**
 * The model's answer to the same fault. If a member restarts one term ahead, with its timer at zero, the
 * odds are exact too. With pre-vote its term is unchanged, and `partition` covers its way there. Bounds hold
 * if messages arrive before their receiver's next tick, as on loopback; odds, and the bounds beside them, if
 * they arrive before any tick.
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
  const within = worstIn(await explored(setupUnder({ delay: 0 })));
  const prompt = await explored(setupUnder({ delay: "sync" }));
  const mayStay = canKeepInitialLeader(
    prompt,
    ({ localStates, shared }) =>
      shared.left.partitions === 0 && localStates.every(({ paused }) => paused === undefined),
  );
  return {
    scenario: typeof scenario === "string" ? scenario : scenario.name,
    odds: preVote || fault.ends !== "restarts" ? null : computeOdds(setupUnder({ delay: "sync" })),
    campaignsMax: within("ElectionRounds"),
    maxStepDowns: within("StepDowns"),
    ticksMax: within("TimeToStableLeader"),
    electionsMin: mayStay === null ? null : Number(!mayStay),
    electionsMax: within("Elections"),
    maxStepDownsSync: worstIn(prompt)("StepDowns"),
  };
}

function worstIn(
  explored: ClusterSearchResult,
): (name: WorstCaseMetric) => DrillPrediction["ticksMax"] {
  const { worst } = analyzeProgress(explored);
  return (asked) => worst.find(({ name }) => name === asked)?.worst ?? null;
}

/** Real members do not tick at the same moments, so a time may be so much shorter or longer. */
const ticksApart = 1;
/** Below this probability the model is wrong, not the measurement unlucky. */
const likelyMin = 1e-5;

export const drillAssumptions = [
  "Bounds are those of a network where a message arrives before its receiver's next tick; odds, of one where it " +
    "arrives before anyone's.",
  `A time may differ from the model's by ${ticksApart} tick, as real members do not tick at the same moments. ` +
    `Within that, each must have a probability above ${likelyMin}.`,
  `From ${minRunsForKsTest} runs on, all times together are compared with the odds (Kolmogorov-Smirnov test, level ` +
    `${significanceLevel * 100} %).`,
] as const;

/** Each possible comparison, as a sentence that is true or not. */
export function compareDrillWithModel(
  { fault, preVote, runs, logs, model, clients }: Omit<DrillRow, "checks">,
  tickMs: number,
): readonly DrillCheck[] {
  const comparable = selectComparableRuns({ fault, preVote, runs });
  const check = (description: string, holds: (run: DrillRun) => boolean): DrillCheck => ({
    description,
    holds: comparable.runs.every(holds),
  });
  const ofLogs = (description: string, holds: (logs: DrillLogAnalysis) => boolean): DrillCheck => ({
    description,
    holds: logs.every(holds),
  });
  const atMost = (
    what: string,
    most: DrillPrediction["ticksMax"],
    of: (run: DrillRun) => number,
  ): readonly DrillCheck[] =>
    typeof most === "number" ? [check(`${what}: at most ${most}`, (run) => of(run) <= most)] : [];
  const { odds, ticksMax, campaignsMax, maxStepDowns, electionsMin, electionsMax } = model;
  const latestMs = ticksMax === 0 ? 0 : (Number(ticksMax) + ticksApart) * tickMs;
  return [
    ofLogs("every line of raft is explained", ({ verdict }) => verdict === "explained"),
    ofLogs(
      "every line is read, and no safety rule broken",
      ({ unparsed, brokenChecks }) => unparsed === 0 && brokenChecks.length === 0,
    ),
    ofLogs("every episode has a cause", ({ withoutCause }) => withoutCause === 0),
    ofLogs("the logs tell the variant", ({ variantTold, variant }) => variantTold === variant),
    ...(electionsMin === 1
      ? [check("the leader loses its place", ({ elections }) => elections > 0)]
      : []),
    ...atMost("elections", electionsMax, ({ elections }) => elections),
    ...atMost("campaigns", campaignsMax, ({ campaigns }) => campaigns),
    ...atMost("step-downs", maxStepDowns, ({ stepDowns }) => stepDowns),
    ...(typeof ticksMax === "number"
      ? [
          check(
            `stable within ${ticksMax} ticks`,
            ({ timeToStableMs }) => timeToStableMs <= latestMs,
          ),
        ]
      : []),
    ...(odds === null ? [] : withinOdds(comparable, odds)),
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

function withinOdds({ runs, isTypical }: ComparableRuns, odds: Odds): readonly DrillCheck[] {
  const { distribution, tickMs } = odds;
  const likely = (ms: number): number =>
    distribution.reduce(
      (sum, [at, share]) => sum + (at >= ms / tickMs - ticksApart ? share : 0),
      0,
    );
  const first = distribution[0]?.[0] ?? 0;
  const isPossible = ({ timeToStableMs }: DrillRun): boolean =>
    timeToStableMs >= (first - ticksApart) * tickMs && likely(timeToStableMs) > likelyMin;
  return [
    { description: "each time is one that the model has", holds: runs.every(isPossible) },
    ...(isTypical
      ? [
          {
            description: "the times are spread as in the model's odds",
            holds: passesKsTest(runKsTest(runs, odds)),
          },
        ]
      : []),
  ];
}

/** Validation that takes longer is cut, and its remaining lines count as unexplained. */
const searchMsMax = 60_000;

/** The results of `explain` and `validate` on the members' logs. */
export async function analyzeDrillLogs(
  logFiles: readonly string[],
  setting: ServerSettings,
): Promise<DrillLogAnalysis> {
  const history = unwrap(await readHistory(logFiles, { members: [] }), "drill");
  const { variant } = setting;
  const asked = { variant: resolveVariant(variant), electionTick: electionTickOf(setting) };
  const endMs = performance.now() + searchMsMax;
  const { verdict, lines, firstUnexplained } = validateHistory(
    history,
    asked,
    () => performance.now() > endMs,
  );
  const explanation = explain(history, { ask: null });
  return {
    variant,
    variantTold: rankLikelyVariants(history)[0] ?? null,
    verdict,
    raftLines: lines.raft,
    unexplained: lines.raft - lines.matched,
    first: firstUnexplained?.text ?? null,
    unparsed: explanation.sources.reduce((sum, { unknown }) => sum + unknown, 0),
    episodes: explanation.episodes.length,
    withoutCause: explanation.complete ? 0 : explanation.missing.length,
    brokenChecks: explanation.checks.filter(({ holds }) => !holds).map(({ name }) => name),
  };
}
