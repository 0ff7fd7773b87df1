/** Decides liveness properties and worst cases by analyzing the state graph of a scenario. */

import { partition, uniqWith } from "es-toolkit";

import { assumesFairTimeouts } from "../../../model/cluster/collisions.ts";
import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import type { SearchConfig } from "../../../model/cluster/config.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { formatCountWithNoun } from "../../../traces/util/format.ts";
import { isJsonEqual } from "../../../traces/util/json-diff.ts";
import { analyzeProgressProperties } from "./progress-analysis.ts";
import type { ProgressFinding } from "./progress-analysis.ts";
import { listSearchGaps } from "./search-gaps.ts";
import type { ClusterSearchResult } from "./search-gaps.ts";
import { BudgetSpentError } from "../../explore/budget.ts";
import type { Budget, SearchStopReason } from "../../explore/budget.ts";
import { dependsOnFairTimeouts, submitsWrite } from "../../properties/properties.ts";
import {
  eventuallyCommitted,
  eventuallyStableLeader,
} from "../../properties/progress-properties.ts";
import type { ProgressProperty } from "../../properties/progress-properties.ts";
import { exploreStateGraph, labelSearch, toMethodSearch } from "./finished-search.ts";
import { searchWithModuleSafeguards } from "./module-safeguards.ts";
import type { FinishedSearch } from "./finished-search.ts";
import { selectScenarioProperties } from "../method.ts";
import type { Finding, Method, MethodOutcome, MethodSearch } from "../method.ts";
import { continueWithFixedTimeouts } from "./progress-continuation.ts";
import { recordProgressTrace } from "./progress-trace.ts";
import { searchClientWrite } from "./progress-write.ts";
import { withProgressReductions } from "./reductions.ts";
import { listTimeGaps } from "./time-gaps.ts";

export const progressSearch: Method<ProgressProperty> = {
  name: "exact-progress",

  plan: (question) => [selectScenarioProperties(question, "progress")],

  run({ setup, properties }, budget) {
    const searchConfig = withProgressReductions(setup.searchConfig);
    return searchWithModuleSafeguards(
      searchProgress,
      { ...setup, searchConfig },
      properties,
      budget,
    );
  },
};

/**
 * Looks for lassos on stricter networks, which have far fewer states. Every fair execution on such
 * a network is also a fair execution on the requested one, so a lasso found there is a valid
 * counterexample. This method never decides that a property holds.
 */
export const stricterNetworkSearch: Method<ProgressProperty> = {
  name: "stricter-network",

  plan(question) {
    if (listStricterNetworks(question.setup.searchConfig).length === 0) return [];
    // A stable leader that is unreachable on the stricter network may still be reachable on the
    // requested one.
    const properties = selectScenarioProperties(question, "progress").filter(
      ({ expectation }) => expectation !== "alwaysReachable",
    );
    return [properties];
  },

  async run(question, budget) {
    const findings: Finding[] = [];
    const searches: MethodSearch[] = [];
    for (const searchConfig of listStricterNetworks(question.setup.searchConfig)) {
      // EventuallyCommitted rarely has a lasso, and would keep a large search from stopping early.
      const isSmall = searchConfig.network.delay === "sync";
      const properties = question.properties.filter(
        (property) =>
          (isSmall || !submitsWrite(property)) &&
          findings.every((finding) => finding.property !== property),
      );
      if (properties.length === 0) break;
      const setup = { ...question.setup, searchConfig };
      const outcome = await progressSearch.run({ ...question, setup, properties }, budget);
      findings.push(
        ...outcome.findings.filter(
          ({ violation, trace }) => violation !== null && trace?.claim.kind === "lasso",
        ),
      );
      searches.push(...outcome.searches);
      if (budget.isSpent()) break;
    }
    return { findings, searches };
  },
};

/** Lists configurations whose networks are stricter than the given one, the smallest first. */
function listStricterNetworks(searchConfig: SearchConfig): SearchConfig[] {
  const { delay } = searchConfig.network;
  const reliable = { order: "fifo", loss: 0, dup: 0 } as const;
  const candidates = [
    overrideSearchConfig(searchConfig, { ...reliable, delay: "sync" }),
    overrideSearchConfig(searchConfig, { delay: "sync" }),
    overrideSearchConfig(searchConfig, { ...reliable, delay: delay === "sync" ? delay : 0 }),
  ];
  return uniqWith([searchConfig, ...candidates], (a, b) => isJsonEqual(a.network, b.network)).slice(
    1,
  );
}

/**
 * The number of states at which a growing graph is first analyzed. A smaller graph takes at most
 * about a second to explore, so it is analyzed only after it is complete. The delay is worthwhile,
 * because a complete graph yields shorter lassos (counterexamples that end in a cycle).
 */
const firstCheckpointStates = 50_000;

/**
 * Returns the number of states at which to analyze the graph next. These checkpoints are spaced
 * geometrically, so together they cost about as much as the final analysis.
 */
const nextCheckpoint = (states: number): number => states * (states < 500_000 ? 2 : 4);

/** The number of new states after which their executions are followed beyond the frontier. */
const continuationStates = 1_000_000;

/**
 * Explores the graph and analyzes it at each checkpoint, stopping early once every property has a
 * final counterexample. If the budget aborts an analysis, the findings of the
 * previous checkpoint are reported. They remain valid, because the graph only grows.
 */
export async function searchProgress(
  setup: ModelSetup,
  properties: readonly ProgressProperty[],
  budget: Budget,
): Promise<MethodOutcome> {
  const cluster = createCluster(setup);
  const label = labelSearch(setup);
  let latest: readonly Finding[] | undefined;
  let checkpoint = firstCheckpointStates;
  let continuedStates = 0;
  let abortReason: SearchStopReason | null = null;
  const lassos: Finding[] = [];
  const withLassos = (findings: readonly Finding[]): readonly Finding[] =>
    findings.map(
      (finding) => lassos.find(({ property }) => property === finding.property) ?? finding,
    );

  /** Returns the analysis of the graph, or `latest` if it was aborted. */
  const analyze = (explored: ClusterSearchResult): readonly Finding[] => {
    // Never abort the first analysis. It is small, and the report needs at least one result.
    const throwIfAborted = latest === undefined ? () => undefined : () => budget.throwIfSpent();
    try {
      throwIfAborted();
      budget.progress.note(`${label}: analyzing ${explored.states.toLocaleString("en")} states`);
      const graph = explored.graph && { ...explored.graph, throwIfAborted };
      return withLassos(
        analyzeGraph({ setup, cluster, explored: { ...explored, graph } }, properties),
      );
    } catch (error) {
      if (!(error instanceof BudgetSpentError) || latest === undefined) throw error;
      abortReason = error.stopReason;
      return latest;
    }
  };

  let explored = await exploreStateGraph(cluster, budget, async (states, snapshot) => {
    const known = listRefuted(latest);
    if (states >= checkpoint) {
      checkpoint = nextCheckpoint(states);
      latest = analyze(snapshot());
    }
    if (latest !== undefined && states >= continuedStates + continuationStates) {
      const open = properties.filter(({ name }) => !listRefuted(latest).includes(name));
      const search = { setup, cluster, explored: snapshot() };
      lassos.push(...(await continueWithFixedTimeouts(search, continuedStates, open, budget)));
      continuedStates = states;
      latest = withLassos(latest);
    }
    const refuted = listRefuted(latest);
    if (refuted.length === properties.length) return true;
    const names = refuted.filter((name) => !known.includes(name)).join(", ");
    if (names !== "")
      budget.progress.print(
        `${label}: found a counterexample for ${names}. Still searching; press Ctrl-C to stop and print the report.`,
      );
    return false;
  });

  let findings = explored.isDecided && latest !== undefined ? latest : analyze(explored);
  if (findings === latest && !explored.isDecided) {
    const stopReason = explored.stopReason ?? abortReason;
    explored = { ...explored, stopReason };
    findings = findings.map((finding) => ({ ...finding, gaps: listSearchGaps(explored) }));
  }
  const search = { setup, cluster, explored };
  const searches = [toMethodSearch(search)];
  const index = findings.findIndex(({ property }) => submitsWrite(property));
  const mayContinue = explored.stopReason === null || explored.stopReason === "states";
  if (index === -1 || !mayContinue || listRefuted(findings).includes(eventuallyCommitted.name))
    return { findings, searches };
  const write = await searchClientWrite(search, findings[index]!, budget);
  return {
    findings: findings.toSpliced(index, 1, ...write.findings),
    searches: [...searches, ...write.searches],
  };
}

/** Lists the properties whose result no larger graph can change. */
function listRefuted(findings: readonly Finding[] = []): string[] {
  const refuted = findings.filter(
    ({ violation, largest }) => violation !== null && typeof largest !== "number",
  );
  const hasLivelock = refuted.some(({ property }) => property === eventuallyStableLeader);
  return findings
    .filter(
      (finding) => refuted.includes(finding) || (hasLivelock && submitsWrite(finding.property)),
    )
    .map(({ property }) => property.name);
}

function analyzeGraph(search: FinishedSearch, properties: readonly ProgressProperty[]): Finding[] {
  const isFair = assumesFairTimeouts(search.setup.searchConfig.network);
  const [fair, others] = partition(
    properties,
    (property) => isFair && dependsOnFairTimeouts(property),
  );
  const analyzeGroup = (
    group: readonly ProgressProperty[],
    hasFairTimeouts: boolean,
  ): Finding[] => {
    if (group.length === 0) return [];
    const analyzed = analyzeProgressProperties(search.explored, group, hasFairTimeouts);
    return group.map((property, i) => toFinding(property, analyzed[i]!, search));
  };
  return [...analyzeGroup(fair, true), ...analyzeGroup(others, false)];
}

/**
 * Applies a property's limit to the result of its analysis, adds what the graph alone cannot show,
 * and records the execution as a trace.
 */
function toFinding(
  property: ProgressProperty,
  { largest, largestWithCollision, execution, ...evidence }: ProgressFinding,
  search: FinishedSearch,
): Finding {
  const { vacuity } = evidence;
  let { violation, gaps } = evidence;
  if (violation === null && gaps.length === 0) gaps = listTimeGaps(search);
  let summary = violation ?? gaps[0] ?? property.description;
  let reached = {};
  if (typeof largest === "number" && "unit" in property) {
    reached = { count: largest, unit: property.unit };
    const amount = formatCountWithNoun(largest, property.unit);
    if (largest > (property.max ?? Infinity)) violation = `an execution has ${amount}`;
    summary = violation ?? `${gaps.length > 0 ? "at least" : "at most"} ${amount}`;
    if (largestWithCollision !== undefined) summary += " with no collision";
  }
  const finding = {
    property,
    violation,
    gaps,
    vacuity,
    ...(largest !== null && { largest }),
    ...(largestWithCollision !== undefined && { largestWithCollision }),
  };
  const isTrivialLowerBound = largest === 0 && gaps.length > 0;
  if (execution === null || isTrivialLowerBound) return finding;
  const trace = recordProgressTrace(
    search,
    { property: property.name, ...reached },
    summary,
    execution,
  );
  // A path without a concrete execution shows nothing. It can exist only if term normalization
  // merged distinct states, which the search reports as a gap.
  return trace === null ? { property, violation: null, gaps, vacuity } : { ...finding, trace };
}
