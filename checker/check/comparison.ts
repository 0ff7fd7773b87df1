/**
 * Computes a row of the `quorate compare` table: the safety and liveness verdicts, worst cases and
 * recovery time distribution of one model.
 */

import { sumBy, uniq } from "es-toolkit";

import { defaultSearchConfig, overrideSearchConfig } from "../../model/cluster/config.ts";
import { isJsonEqual } from "../../traces/util/json-diff.ts";
import type {
  VariantComparisonRow,
  SearchStatistics,
  RecoveryTimeOdds,
  CheckReport,
} from "../../traces/format/documents.ts";
import {
  findProgressProperty,
  safetyProperties,
  worstCaseMetrics,
} from "../properties/properties.ts";
import type {
  LivenessPropertyName,
  WorstCaseMetric,
  RequestedProperties,
} from "../properties/properties.ts";
import { EndlessDeliveryError } from "../analysis/markov/schedule.ts";
import { describeAssumptions } from "../report/assumptions.ts";
import { combineVerdicts, isInconclusiveVerdict } from "../report/expectations.ts";
import { syncNetworkOverrides } from "./describe-network.ts";
import { areOddsExact, computeRecoveryTimeOdds, listFaultsWithoutProbability } from "./odds.ts";
import { evaluateProperties } from "./evaluate.ts";
import { exploreAndAnalyzeProgress, pickSearchResultForProperty } from "./progress-search.ts";
import type { ProgressSearchResult } from "./progress-search.ts";
import { evaluateProgressProperty } from "./progress.ts";
import type { ResultWithTrace } from "./progress.ts";
import { startSearchClock, allocateTimeShare } from "../explore/search-context.ts";
import type { TraceWriter } from "./search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import { listAppliedReductions, withProgressReductions } from "./plan.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { runSearchWithModuleSafeguards } from "./module-safeguards.ts";

/**
 * Computes the comparison row of a model. If `write` is given, it is called with each
 * counterexample and worst-case trace.
 */
export async function computeComparisonRow(
  setup: ModelSetup,
  context: SearchContext,
  write: TraceWriter | null = null,
): Promise<VariantComparisonRow> {
  return await runSearchWithModuleSafeguards(
    setup,
    startSearchClock(context),
    async (model, rowContext) => {
      const row = await computeProgressRow(model, allocateTimeShare(2, rowContext), write);
      return addSafetyVerdictToRow(
        row,
        await evaluateProperties(model, safetyRequest, rowContext, write),
      );
    },
  );
}

const safetyRequest: RequestedProperties = { properties: safetyProperties, progress: [] };

/** Computes a row without its safety verdict, which needs a separate search. */
export async function computeProgressRow(
  setup: ModelSetup,
  context: SearchContext,
  write: TraceWriter | null = null,
): Promise<VariantComparisonRow> {
  const { scenario, variant, searchConfig } = setup;
  const note = (phase: string): void => context.progress.note(`${variant.name}: ${phase}`);
  const analyses = await exploreAndAnalyzeProgress(
    { ...setup, searchConfig: withProgressReductions(searchConfig) },
    context,
  );
  const [{ progress, explored }] = analyses;
  note("computing the recovery time distribution");
  // The Markov chain requires term normalization, so do not compute the recovery time distribution
  // if normalization was found to be unsound for the variant module.
  const canNormalize =
    variant.rules.module === undefined || searchConfig.reductions.termNormalization;
  const hasTime = explored.stopReason !== "time" && !context.isInterrupted();
  const odds = (canNormalize && hasTime ? computeExactOdds(setup) : null) ?? noOdds;
  context.progress.done();
  const worstFinding = (name: WorstCaseMetric) =>
    pickSearchResultForProperty(name, analyses).progress.worst.find((found) => found.name === name);
  const worst = (name: WorstCaseMetric) => worstFinding(name)?.worst ?? null;
  const liveness = (name: LivenessPropertyName) =>
    pickSearchResultForProperty(name, analyses).progress.liveness.find(
      (found) => found.name === name,
    )?.verdict ?? "unknown";
  const seconds = (ticks: number | null) =>
    ticks === null ? null : (ticks * scenario.tickMs) / 1000;
  const withheld = worstCaseMetrics.flatMap((name) => worstFinding(name)?.withheld ?? []);
  const notes = uniq(withheld.map(({ verdict, reason }) => `${verdict}: ${reason}`));
  const row: VariantComparisonRow = {
    variant: variant.name,
    safety: "unknown",
    rounds: worst("ElectionRounds"),
    elections: worst("Elections"),
    stepDowns: worst("StepDowns"),
    ticks: worst("TimeToStableLeader"),
    disruptions: worst("Disruptions"),
    eventuallyStableLeader: liveness("EventuallyStableLeader"),
    stableLeaderReachable: liveness("StableLeaderReachable"),
    meanSeconds: seconds(odds.meanTicks),
    p99Seconds: seconds(odds.p99Ticks),
    probabilityAtLeast13s: odds.atLeast?.[0]?.probability ?? null,
    states: 0,
    transitions: 0,
    depth: 0,
    scenario: scenario.name,
    ...searchConfig,
    electionTick: scenario.electionTick,
    tickMs: scenario.tickMs,
    ...(scenario.steps && { steps: scenario.steps.join(", ") }),
    vacuous: worstCaseMetrics.filter((name) => worstFinding(name)?.withheld?.verdict === "vacuous"),
    appliedReductions: {
      progress: uniq(analyses.flatMap((analysis) => listAppliedReductions(analysis.setup))),
    },
    notes,
    lowerBounds: Object.fromEntries(
      worstCaseMetrics.flatMap((name) => {
        const atLeast = worstFinding(name)?.atLeast ?? null;
        return atLeast === null ? [] : [[name, atLeast]];
      }),
    ),
    limitingBounds: progress.limitingBounds,
    members: scenario.members,
    assumptions: describeAssumptions(setup, true),
    stableStates: progress.stableStates,
    stopReason: explored.stopReason,
    traces: write === null ? {} : writeTraces(evaluateAllFindings(analyses), write),
  };
  return addSearchStatistics(
    row,
    analyses.map(({ explored }) => explored),
  );
}

/** Adds the result of the safety search to a row. */
export const addSafetyVerdictToRow = (
  row: VariantComparisonRow,
  { results, explorations }: SafetyResults,
): VariantComparisonRow => ({
  ...addSearchStatistics(row, explorations),
  safety: combineVerdicts(results),
  appliedReductions: {
    ...row.appliedReductions,
    ...(explorations.length > 0 && {
      safety: uniq(explorations.flatMap(({ reductions = [] }) => reductions)),
    }),
  },
  stopReason:
    row.stopReason ??
    explorations.find(({ stopReason }) => stopReason !== null)?.stopReason ??
    null,
  traces: { ...collectTraceFiles(results), ...row.traces },
});

type SafetyResults = Pick<CheckReport, "results" | "explorations">;

const collectTraceFiles = (results: SafetyResults["results"]): VariantComparisonRow["traces"] =>
  Object.fromEntries(
    results.flatMap(({ property, trace }) => (trace === undefined ? [] : [[property, trace]])),
  );

/** Adds the state and transition counts of the given searches to a row's totals. */
const addSearchStatistics = (
  row: VariantComparisonRow,
  searches: readonly Pick<SearchStatistics, "states" | "transitions" | "depth">[],
): VariantComparisonRow => ({
  ...row,
  states: row.states + sumBy(searches, ({ states }) => states),
  transitions: row.transitions + sumBy(searches, ({ transitions }) => transitions),
  depth: Math.max(row.depth, ...searches.map(({ depth }) => depth)),
});

/**
 * Returns the recovery time distribution if it is exact for the row's network, and null otherwise.
 * Approximate results are omitted because the table has no room to describe the approximation.
 */
function computeExactOdds(setup: ModelSetup): RecoveryTimeOdds | null {
  const { network } = overrideSearchConfig(defaultSearchConfig, syncNetworkOverrides);
  if (!isJsonEqual(setup.searchConfig.network, network)) return null;
  if (listFaultsWithoutProbability(setup.scenario).length > 0) return null;
  try {
    const odds = computeRecoveryTimeOdds(setup);
    return areOddsExact(odds) ? odds : null;
  } catch (error) {
    if (error instanceof EndlessDeliveryError) return null;
    throw error;
  }
}

const noOdds: Pick<RecoveryTimeOdds, "meanTicks" | "p99Ticks" | "atLeast"> = {
  meanTicks: null,
  p99Ticks: null,
};

/** Tests whether a row has a cell that is unknown or vacuous. */
export const hasInconclusiveCell = (row: VariantComparisonRow): boolean =>
  [row.safety, row.eventuallyStableLeader, row.stableLeaderReachable].some(isInconclusiveVerdict) ||
  [row.rounds, row.elections, row.stepDowns, row.ticks, row.disruptions].includes(null);

const evaluateAllFindings = (
  analyses: readonly [ProgressSearchResult, ...ProgressSearchResult[]],
): readonly ResultWithTrace[] =>
  [...analyses[0].progress.worst, ...analyses[0].progress.liveness].flatMap(({ name }) => {
    const property = findProgressProperty(name);
    const analysis = pickSearchResultForProperty(name, analyses);
    return property === null
      ? []
      : [evaluateProgressProperty(property, analysis.progress, analysis)];
  });

/** Writes the traces and returns their file names by property. */
const writeTraces = (
  evaluated: readonly ResultWithTrace[],
  write: TraceWriter,
): Readonly<Record<string, string>> =>
  Object.fromEntries(
    evaluated.flatMap(({ result, trace }) => {
      const file = trace === null ? null : write(trace);
      return file === null ? [] : [[result.property, file]];
    }),
  );
