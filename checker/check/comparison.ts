/** A row of a comparison: safety, exact worst cases, liveness and odds of one setup. */

import { titleOf } from "../../model/cluster/scenarios.ts";
import type {
  ComparisonRow,
  Exploration,
  Odds,
  Report,
  Result,
  Verdict,
} from "../../traces/schema/documents.ts";
import { progressPropertyNamed, safetyProperties, worstNames } from "../properties/properties.ts";
import type { LivenessName, WorstName } from "../properties/properties.ts";
import { analysesOf, decidingFor, evaluateAll } from "./evaluate.ts";
import type { Analysis } from "./evaluate.ts";
import { oddsOf } from "./odds.ts";
import { evaluateProgress } from "./progress.ts";
import type { Evaluated } from "./progress.ts";
import { begun, nextOf } from "./search-context.ts";
import type { SearchRun, WriteTrace } from "./search-context.ts";
import { forProgress } from "./plan.ts";
import type { AskedProperties } from "./plan.ts";
import type { Setup } from "./setup.ts";

/** `write`: for the traces that show each finding; null: without traces. */
export async function rowOf(
  setup: Setup,
  run: SearchRun,
  write: WriteTrace | null = null,
): Promise<ComparisonRow> {
  const all = begun(run);
  const row = await progressRowOf(setup, nextOf(2, all), write);
  return withSafety(row, await evaluateAll(setup, safetyAsked, all, write));
}

const safetyAsked: AskedProperties = { properties: safetyProperties, progress: [] };

/** A row whose safety is still to be decided, by another search. */
export async function progressRowOf(
  setup: Setup,
  run: SearchRun,
  write: WriteTrace | null = null,
): Promise<ComparisonRow> {
  const { scenario, variant, regime } = setup;
  const note = (phase: string): void => run.progress.note(`${variant.name}: ${phase}`);
  const analyses = await analysesOf({ ...setup, regime: forProgress(regime) }, run);
  const [{ progress, explored: one }] = analyses;
  note("odds");
  const odds = hasOdds(setup) ? oddsOf(setup) : noOdds;
  run.progress.done();
  const worstFinding = (name: WorstName) =>
    decidingFor(name, analyses).progress.worst.find((found) => found.name === name);
  const worst = (name: WorstName) => worstFinding(name)?.worst ?? null;
  const liveness = (name: LivenessName) =>
    decidingFor(name, analyses).progress.liveness.find((found) => found.name === name)?.verdict ??
    "unknown";
  const seconds = (ticks: number | null) =>
    ticks === null ? null : (ticks * scenario.tickMs) / 1000;
  const row: ComparisonRow = {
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
    atLeast13s: odds.atLeast?.[0]?.probability ?? null,
    states: 0,
    transitions: 0,
    depth: 0,
    scenario: titleOf(scenario),
    ...regime,
    electionTick: scenario.electionTick,
    tickMs: scenario.tickMs,
    ...(scenario.steps && { steps: scenario.steps.join(", ") }),
    lowerBounds: Object.fromEntries(
      worstNames.flatMap((name) => {
        const atLeast = worstFinding(name)?.atLeast ?? null;
        return atLeast === null ? [] : [[name, atLeast]];
      }),
    ),
    limitingBounds: progress.limitingBounds,
    stableStates: progress.stableStates,
    stopReason: one.stopReason,
    traces: write === null ? {} : written(shown(analyses), write),
  };
  return withSearches(
    row,
    analyses.map(({ explored }) => explored),
  );
}

/** The row with the verdict on safety, which says itself where its search was cut. */
export const withSafety = (
  row: ComparisonRow,
  { results, explorations }: Findings,
): ComparisonRow => ({
  ...withSearches(row, explorations),
  safety: verdictOf(results),
  traces: { ...tracesOf(results), ...row.traces },
});

type Findings = Pick<Report, "results" | "explorations">;

const tracesOf = (results: Findings["results"]): ComparisonRow["traces"] =>
  Object.fromEntries(
    results.flatMap(({ property, trace }) => (trace === undefined ? [] : [[property, trace]])),
  );

/** Counts what these searches have seen as well. */
const withSearches = (
  row: ComparisonRow,
  searches: readonly Pick<Exploration, "states" | "transitions" | "depth">[],
): ComparisonRow => ({
  ...row,
  states: searches.reduce((sum, { states }) => sum + states, row.states),
  transitions: searches.reduce((sum, { transitions }) => sum + transitions, row.transitions),
  depth: Math.max(row.depth, ...searches.map(({ depth }) => depth)),
});

/** Odds assume no faults, no changes of membership, and appends of any size. */
const hasOdds = ({ scenario }: Setup): boolean =>
  scenario.steps === undefined &&
  !scenario.oneEntryPerAppend &&
  Object.values(scenario.budgets).every((budget) => budget === 0);

const noOdds: Pick<Odds, "meanTicks" | "p99Ticks" | "atLeast"> = {
  meanTicks: null,
  p99Ticks: null,
};

function verdictOf(results: readonly Pick<Result, "verdict">[]): Verdict {
  const has = (verdict: Verdict): boolean => results.some((result) => result.verdict === verdict);
  return has("violated") ? "violated" : has("unknown") ? "unknown" : "holds";
}

const shown = (analyses: readonly [Analysis, ...Analysis[]]): readonly Evaluated[] =>
  [...analyses[0].progress.worst, ...analyses[0].progress.liveness].flatMap(({ name }) => {
    const property = progressPropertyNamed(name);
    const analysis = decidingFor(name, analyses);
    return property === null ? [] : [evaluateProgress(property, analysis.progress, analysis)];
  });

/** File names by the property that each trace shows. */
const written = (
  evaluated: readonly Evaluated[],
  write: WriteTrace,
): Readonly<Record<string, string>> =>
  Object.fromEntries(
    evaluated.flatMap(({ result, trace }) => {
      const file = trace === null ? null : write(trace);
      return file === null ? [] : [[result.property, file]];
    }),
  );
