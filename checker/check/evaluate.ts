/** Checks properties by exploring a model's state space, and records violations as traces. */

import { basename } from "node:path";

import type { ClusterTransitionSystem } from "../../model/cluster/system.ts";
import type { ClusterEnvironment } from "../../model/cluster/environment.ts";
import type { Member } from "../../model/cluster/member.ts";
import type { SearchConfig } from "../../model/cluster/config.ts";
import type {
  SearchStatistics,
  CheckReport,
  PropertyResult,
  Trace,
  Verdict,
} from "../../traces/format/documents.ts";
import { recordTrace } from "../../traces/format/record.ts";
import { searchTruncatingBoundNames } from "../analysis/progress.ts";
import type { ClusterSearchResult, SearchTruncatingBoundName } from "../analysis/progress.ts";
import { withZeroCounts } from "../explore/counters.ts";
import { exploreStateSpace } from "../explore/explore.ts";
import type { InvariantViolation } from "../explore/explore.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { isUserProperty, withFullStateObservation } from "../properties/user-property.ts";
import {
  substituteMemberNames,
  createUnreducedStateMachine,
  describeStepViolation,
  concretizePath,
} from "../analysis/concretize.ts";
import { evaluateProgressProperty } from "./progress.ts";
import type { ResultWithTrace, FinishedSearch } from "./progress.ts";
import { pickSearchResultForProperty, exploreAndAnalyzeProgress } from "./progress-search.ts";
import { mapWithSharedTimeBudget } from "./search-context.ts";
import { splitRemainingSearchTime } from "../explore/search-context.ts";
import type { TraceWriter } from "./search-context.ts";
import type { SearchContext } from "../explore/search-context.ts";
import {
  planSearches,
  withoutTermNormalization,
  listAppliedReductions,
  resolveEffectiveReductions,
  withoutAbstraction,
  withoutPartialOrder,
} from "./plan.ts";
import type { RequestedProperties } from "../properties/properties.ts";
import { createTransitionSystemForSetup } from "../variants/transition-system.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { listTimeoutBudgetCaveats, findInvariantVacuity } from "./vacuity.ts";
import { runSearchWithModuleSafeguards } from "./module-safeguards.ts";
import { formatTimesOccurred } from "../../traces/util/format.ts";

/** A finished invariant search, with one result for each requested property, in order. */
export interface InvariantSearchResult extends FinishedSearch {
  readonly exploration: SearchStatistics;
  readonly evaluated: readonly ResultWithTrace[];
}

/** The results of one planned search. They are plain data, so a worker thread can return them. */
export interface SearchJobResult {
  readonly evaluated: readonly ResultWithTrace[];
  readonly explorations: readonly SearchStatistics[];
}

/** A function that runs one planned search, either on the calling thread or on a worker thread. */
export type SearchRunner = typeof runPlannedSearch;

/**
 * Checks properties by explicit-state search. Each search's traces are written as soon as it ends.
 *
 * @param pool - Runs the searches in parallel. If it is omitted, they run sequentially on the
 *   calling thread.
 */
export async function evaluateProperties(
  setup: ModelSetup,
  requested: RequestedProperties,
  parentContext: SearchContext,
  write: TraceWriter | null = null,
  pool?: SearchRunner,
): Promise<Pick<CheckReport, "results" | "explorations">> {
  if (setup.variant.rules.module === undefined)
    return await runPlan(setup, requested, parentContext, write, pool);
  // Run a variant module's searches on this thread, so that they share the transitions that have
  // already been computed and audited.
  return await runSearchWithModuleSafeguards(setup, parentContext, async (model, context, note) => {
    const found = await runPlan(model, requested, context, write);
    const [first, ...others] = found.results;
    if (note === undefined || first === undefined) return found;
    return { ...found, results: [{ ...first, notes: [note, ...(first.notes ?? [])] }, ...others] };
  });
}

async function runPlan(
  setup: ModelSetup,
  requested: RequestedProperties,
  parentContext: SearchContext,
  write: TraceWriter | null,
  pool?: SearchRunner,
): Promise<Pick<CheckReport, "results" | "explorations">> {
  const searches = planSearches(requested, setup.searchConfig);
  const runSearch = pool ?? runPlannedSearch;
  const reports = await mapWithSharedTimeBudget(
    searches,
    pool ? searches.length : 1,
    parentContext,
    async (search, context) => {
      const { evaluated, explorations } = await runSearch(
        { ...setup, searchConfig: search.searchConfig },
        search,
        context,
      );
      context.progress.done();
      const results = evaluated.map(({ result, trace }) => {
        const file = trace === null || write === null ? null : write(trace, result.verdict);
        return file === null ? result : { ...result, trace: file };
      });
      return { results, explorations };
    },
  );
  return {
    results: reports.flatMap(({ results }) => results),
    explorations: reports.flatMap(({ explorations }) => explorations),
  };
}

/**
 * Runs one planned search on the calling thread. A search checks either invariants or progress
 * properties (liveness and worst cases).
 */
export async function runPlannedSearch(
  setup: ModelSetup,
  { properties, progress }: RequestedProperties,
  context: SearchContext,
): Promise<SearchJobResult> {
  if (progress.length === 0) {
    const { evaluated, exploration } = await evaluateInvariants(setup, properties, false, context);
    return { evaluated, explorations: [exploration] };
  }
  const analyses = await exploreAndAnalyzeProgress(
    setup,
    context,
    progress.map(({ analysis }) => analysis),
  );
  return {
    evaluated: progress.map((property) => {
      const analysis = pickSearchResultForProperty(property.analysis, analyses);
      return evaluateProgressProperty(property, analysis.progress, analysis, setup.searchConfig);
    }),
    explorations: analyses.map((analysis) => toSearchStatistics(analysis)),
  };
}

/**
 * Checks invariants in one search. With `keepsGraph`, the search continues after violations and
 * keeps the graph for analysis.
 */
export async function evaluateInvariants(
  setup: ModelSetup,
  properties: readonly ClusterInvariant[],
  keepsGraph: boolean,
  context: SearchContext,
): Promise<InvariantSearchResult> {
  const cluster = createClusterForProperties(setup, properties);
  const label = `${setup.variant.name}, ${setup.scenario.name}`;
  const explored = await exploreStateSpace(cluster, {
    properties,
    keepsGraph,
    exploresAll: keepsGraph,
    limits: splitRemainingSearchTime(context),
    nowMs: context.nowMs,
    isInterrupted: context.isInterrupted,
    onProgress: (progress) => context.progress.show(label, progress),
    onViolation: (propertyIndex, depth) =>
      context.onViolation?.(properties[propertyIndex]?.name ?? "", depth),
  });
  context.progress.done();
  const search = { setup, cluster, explored };
  const shortest = await findShortestViolations(search, properties, context);
  const traces = shortest.map((found, i) => {
    const property = properties[i];
    return found === null || property === undefined ? null : recordCounterexample(found, property);
  });
  if (traces.some((trace, i) => trace === null && shortest[i] !== null)) {
    return await evaluateInvariants(
      { ...setup, searchConfig: withoutAbstraction(withoutTermNormalization(setup.searchConfig)) },
      properties,
      keepsGraph,
      context,
    );
  }
  const evaluated = properties.map((property, i): ResultWithTrace => {
    const trace = traces[i] ?? null;
    const notes = shortest[i]?.isShortest === false ? [notShortestNote] : [];
    return {
      result: buildInvariantResult(search, property, trace, explored.relevant[i] ?? 0, notes),
      trace,
    };
  });
  return { ...search, exploration: toSearchStatistics(search), evaluated };
}

const createClusterForProperties = (
  setup: ModelSetup,
  properties: readonly ClusterInvariant[],
): ClusterTransitionSystem =>
  properties.some(isUserProperty)
    ? withFullStateObservation(createTransitionSystemForSetup(setup))
    : createTransitionSystemForSetup(setup);

const notShortestNote =
  "a shorter counterexample may exist. Use --no-por to find the shortest one, at the cost of a longer search.";

/** A violation, and the search that found it. */
interface Counterexample extends FinishedSearch {
  readonly violation: InvariantViolation<Member, ClusterEnvironment>;
  /** Whether the counterexample is known to be the shortest. */
  readonly isShortest: boolean;
}

/**
 * The state limit of the search without partial-order reduction, as a multiple of the number of
 * states in the original search.
 */
const unreducedStateFactor = 8;
const minUnreducedStates = 50_000;

/**
 * Returns the shortest known violation of each property, or null for a property that is not
 * violated. Partial-order reduction can add unnecessary steps. If it was enabled, a second search
 * looks for shorter violations, with that reduction disabled and with a state limit.
 */
async function findShortestViolations(
  search: FinishedSearch,
  properties: readonly ClusterInvariant[],
  context: SearchContext,
): Promise<readonly (Counterexample | null)[]> {
  const { setup, explored } = search;
  const isUnreduced = !setup.searchConfig.reductions.por;
  const first = explored.violations.map((violation): Counterexample | null =>
    violation === null
      ? null
      : { ...search, violation, isShortest: isUnreduced || violation.depth <= 1 },
  );
  const shortenable = properties.filter((_, i) => first[i]?.isShortest === false);
  if (shortenable.length === 0) return first;
  const unreducedSetup: ModelSetup = {
    ...setup,
    searchConfig: withoutPartialOrder(setup.searchConfig),
  };
  const cluster = createClusterForProperties(unreducedSetup, properties);
  const unreduced = await exploreStateSpace(cluster, {
    properties: shortenable,
    keepsGraph: false,
    exploresAll: false,
    onProgress: () => undefined,
    nowMs: context.nowMs,
    isInterrupted: context.isInterrupted,
    limits: {
      ...splitRemainingSearchTime(context),
      maxStates: Math.max(minUnreducedStates, unreducedStateFactor * explored.states),
    },
  });
  return first.map((original, i) => {
    const violation = unreduced.violations[shortenable.indexOf(properties[i]!)] ?? null;
    if (original === null || violation === null) return original;
    if (violation.depth === original.violation.depth) return { ...original, isShortest: true };
    return { setup: unreducedSetup, cluster, explored: unreduced, violation, isShortest: true };
  });
}

/**
 * Records the trace of a violation. Returns null if the path exists only because term normalization
 * merged distinct states.
 */
function recordCounterexample(
  { setup, cluster, explored, violation }: Counterexample,
  property: ClusterInvariant,
): Trace | null {
  let reason: string | null = null;
  const [initial] = cluster.initial;
  const path = concretizePath(cluster, violation.path().slice(1), (before, after) => {
    reason = describeStepViolation(cluster, property, before, after);
    return reason !== null;
  });
  if (path === null) {
    const mayBeSpurious =
      cluster.abstraction === "safety" || (explored.boundHits["largeGap"] ?? 0) > 0;
    if (mayBeSpurious) return null;
    throw new Error(`${cluster.name}: cannot concretize the path that violates ${property.name}`);
  }
  reason ??= describeStepViolation(cluster, property, initial, initial);
  if (reason === null) throw new Error(`the concrete path does not violate ${property.name}`);
  const machine = createUnreducedStateMachine(cluster);
  const claim = { property: property.name, reason: substituteMemberNames(reason, machine.members) };
  const trace = recordTrace({ ...setup, kind: "counterexample", ...claim }, machine, path);
  return isUserProperty(property) ? { ...trace, propertyFile: basename(property.origin) } : trace;
}

function buildInvariantResult(
  { setup, explored }: FinishedSearch,
  property: ClusterInvariant,
  trace: Trace | null,
  relevant: number,
  traceNotes: readonly string[],
): PropertyResult {
  const limitingBounds = trace === null ? findLimitingBounds(explored) : [];
  const isComplete = explored.stopReason === null && limitingBounds.length === 0;
  const { variant, scenario, searchConfig } = setup;
  const vacuity =
    trace === null && isComplete ? findInvariantVacuity(property, explored, relevant) : null;
  let verdict: Verdict = isComplete ? "holds" : "unknown";
  if (vacuity !== null) verdict = "vacuous";
  // For read properties, the limit on timer expirations is part of the model. For any other
  // property, the limit truncates the search, so finding no violation does not verify the property.
  if (searchConfig.network.timers === "free" && property.kind !== "reads") verdict = "unknown";
  if (trace !== null) verdict = "violated";
  const notes = [
    ...traceNotes,
    ...(verdict !== "violated" ? listTimeoutBudgetCaveats(setup) : []),
    ...limitingBounds.map((bound) =>
      describeLimitingBound(bound, explored.boundHits[bound] ?? 0, searchConfig),
    ),
  ];
  return {
    variant: variant.name,
    scenario: scenario.name,
    ...searchConfig,
    reductions: resolveEffectiveReductions(setup),
    property: property.name,
    verdict,
    ...(vacuity !== null && { reason: vacuity }),
    ...(trace === null ? {} : { reason: trace.reason, depth: trace.steps.length }),
    ...(notes.length > 0 && { notes }),
  };
}

/** Lists the search bounds that were hit and could have hidden a violation. */
const findLimitingBounds = (explored: ClusterSearchResult): readonly SearchTruncatingBoundName[] =>
  searchTruncatingBoundNames.filter((bound) => (explored.boundHits[bound] ?? 0) > 0);

function describeLimitingBound(
  bound: SearchTruncatingBoundName,
  hits: number,
  { bounds: { maxCampaigns: campaigns, capacity } }: SearchConfig,
): string {
  const times = formatTimesOccurred(hits);
  switch (bound) {
    case "campaigns":
      return (
        `no violation was found within ${campaigns} campaign${campaigns === 1 ? "" : "s"}. This limit was ` +
        `reached ${times}. Increase --max-campaigns to search further.`
      );
    case "capacity":
      return (
        `the channel capacity of ${capacity} messages was reached ${times}. ` +
        "Increase --capacity to search further."
      );
    case "largeGap":
      return (
        `term normalization may have merged distinct states with widely diverging logs (${times}). ` +
        "Use --no-term-normalization with --max-campaigns to keep these states separate."
      );
  }
}

function toSearchStatistics(search: {
  readonly setup: ModelSetup;
  readonly cluster: ClusterTransitionSystem;
  readonly explored: ClusterSearchResult;
}): SearchStatistics {
  const { setup, cluster, explored } = search;
  const { variant, scenario } = setup;
  const { states, transitions, depth, boundHits, actions, frontier, stopReason } = explored;
  return {
    variant: variant.name,
    scenario: scenario.name,
    states,
    transitions,
    depth,
    reductions: listAppliedReductions(setup),
    boundHits: withZeroCounts(cluster.bounds, boundHits),
    actions: withZeroCounts(cluster.actionKinds, actions),
    frontier,
    endedEarly: explored.isDecided,
    ...(explored.memoryLimit && { memoryLimit: explored.memoryLimit }),
    stopReason,
  };
}
