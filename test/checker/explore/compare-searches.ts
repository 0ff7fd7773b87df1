/**
 * Provides assertions that compare the explorer with a simple reference implementation
 * (naive-search.ts), and each state-space reduction with the unreduced search.
 */

import assert from "node:assert/strict";

import { clusterStateKey } from "../../../model/cluster/cluster.ts";
import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import { noSearchLimits } from "../../../checker/explore/explore.ts";
import type { SearchResult } from "../../../checker/explore/explore.ts";
import { canonicalizeState } from "../../../checker/explore/successors.ts";
import { runNaiveSearch, computeReducedSuccessors } from "./naive-search.ts";
import { analyzeProgressProperties } from "../../../checker/analysis/progress.ts";
import { safetyProperties } from "../../../checker/properties/properties.ts";
import { createTransitionSystemForSetup } from "../../../checker/variants/transition-system.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { ClusterEnvironment } from "../../../model/cluster/environment.ts";
import type { Member } from "../../../model/cluster/member.ts";
import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import {
  pickSearchCounts,
  omitZeroCounts,
  pickProgressVerdicts,
  listOutgoingEdges,
  exploreWithTestDefaults,
} from "./search-helpers.ts";

type ClusterResult = SearchResult<Member, ClusterEnvironment>;

const limitTo = (maxStates: number) => ({ limits: { ...noSearchLimits, maxStates } });

const exploreWithGraph = (setup: ModelSetup, maxStates: number): Promise<ClusterResult> =>
  exploreWithTestDefaults(createTransitionSystemForSetup(setup), {
    properties: safetyProperties,
    keepsGraph: true,
    ...limitTo(maxStates),
  });

/**
 * Asserts that the explorer finds the same graph as the naive search, with or without `keepsGraph`.
 * If the graph exceeds `maxStates`, only the edges of its first `maxStates / 4` states are compared
 * with the naive search.
 */
export async function assertExplorerMatchesNaiveSearch(
  setup: ModelSetup,
  maxStates: number,
): Promise<void> {
  const system = createTransitionSystemForSetup(setup);
  const first = await exploreWithGraph(setup, maxStates);
  const isComplete = first.stopReason === null;
  if (isComplete) {
    const naive = runNaiveSearch(system);
    assert.deepEqual(pickSearchCounts(first), pickSearchCounts(naive));
    // The naive search does not count the bounds that canonicalization hits.
    assert.deepEqual(omitZeroCounts({ ...first.boundHits, largeGap: 0 }), naive.refused);
  }
  assertEdgesMatchNaiveSuccessors(system, first, isComplete ? first.states : maxStates / 4);
  const result = await exploreWithTestDefaults(createTransitionSystemForSetup(setup), {
    properties: safetyProperties,
    ...limitTo(maxStates),
  });
  assert.deepEqual(
    summarize(result),
    summarize(first),
    "the results must not depend on keepsGraph",
  );
}

/** Returns the results that must not depend on whether the search keeps its graph. */
function summarize(result: ClusterResult): unknown {
  const { stopReason, frontier, boundHits, actions, relevant } = result;
  const violations = result.violations.map((violation) =>
    violation === null
      ? null
      : [violation.depth, violation.path().map((state) => clusterStateKey(state))],
  );
  return {
    ...pickSearchCounts(result),
    stopReason,
    frontier,
    boundHits,
    actions,
    relevant,
    violations,
  };
}

/** Asserts that the edges of the first `maxStates` states match the naive successor function. */
export function assertEdgesMatchNaiveSuccessors(
  system: ClusterTransitionSystem,
  { graph, states, stateAt }: ClusterResult,
  maxStates: number,
): void {
  assert.ok(graph !== null);
  const keys = Array.from({ length: states }, (_, state) => clusterStateKey(stateAt(state)));
  for (let state = 0; state < Math.min(graph.states, maxStates); state += 1) {
    const actual: readonly unknown[] = listOutgoingEdges(graph, state).map(([to, edgeLabels]) => [
      keys[to],
      edgeLabels,
    ]);
    const expected = computeReducedSuccessors(system, stateAt(state)).steps.map(
      ({ after, edgeLabels }) => [clusterStateKey(canonicalizeState(system, after)), edgeLabels],
    );
    assert.deepEqual(actual, expected, `${system.name}, state ${state}`);
  }
}

const depthsOf = ({ violations }: ClusterResult): readonly (number | null)[] =>
  violations.map((violation) => violation?.depth ?? null);

/**
 * Overrides that each disable one reduction. Of these reductions, only partial-order reduction may
 * lengthen a counterexample.
 */
const disabledReductions: readonly SearchConfigOverrides[] = [
  { termNormalization: false },
  { timeouts: "eager" },
  { por: false },
];

/**
 * Asserts that the results stay the same when each reduction is disabled in turn. Returns the
 * number of reductions that were compared. A reduction is skipped if the graph is too large to
 * explore without it.
 */
export async function assertReductionsPreserveResults(
  setup: ModelSetup,
  maxStates: number,
): Promise<number> {
  const reduced = await exploreCompletely(setup, maxStates);
  if (reduced === null) return 0;
  let compared = 0;
  for (const searchConfig of disabledReductions) {
    const unreduced = {
      ...setup,
      searchConfig: overrideSearchConfig(setup.searchConfig, searchConfig),
    };
    const full = await exploreCompletely(unreduced, 8 * maxStates);
    if (full === null) continue;
    const name = JSON.stringify(searchConfig);
    assert.deepEqual(
      pickProgressVerdicts(analyzeProgressProperties(full)),
      pickProgressVerdicts(analyzeProgressProperties(reduced)),
      name,
    );
    if (searchConfig.por === undefined) assert.deepEqual(depthsOf(full), depthsOf(reduced), name);
    else assertDepthsNotShorter(depthsOf(reduced), depthsOf(full));
    if (searchConfig.termNormalization !== undefined)
      assertSameCanonicalStates(setup, full, reduced);
    compared += 1;
  }
  return compared;
}

/**
 * Runs a search, and returns null if it exceeds `maxStates` or hits a bound that may hide
 * behavior.
 */
async function exploreCompletely(
  setup: ModelSetup,
  maxStates: number,
): Promise<ClusterResult | null> {
  const result = await exploreWithGraph(setup, maxStates);
  if (result.stopReason !== null) return null;
  const hitsBound =
    (result.boundHits["largeGap"] ?? 0) > 0 || (result.boundHits["capacity"] ?? 0) > 0;
  return hitsBound ? null : result;
}

function assertDepthsNotShorter(
  reduced: readonly (number | null)[],
  full: readonly (number | null)[],
): void {
  reduced.forEach((depth, i) => {
    const minDepth = full[i] ?? null;
    assert.equal(depth === null, minDepth === null, "only one of the searches found a violation");
    assert.ok((depth ?? 0) >= (minDepth ?? 0), "the reduced search found a shorter counterexample");
  });
}

/**
 * Asserts that the reduced graph consists of exactly the canonical forms of the full graph's
 * states.
 */
function assertSameCanonicalStates(
  setup: ModelSetup,
  full: ClusterResult,
  reduced: ClusterResult,
): void {
  const system = createTransitionSystemForSetup(setup);
  const keysOf = ({ states, stateAt }: ClusterResult): ReadonlySet<string> =>
    new Set(
      Array.from({ length: states }, (_, i) =>
        clusterStateKey(canonicalizeState(system, stateAt(i))),
      ),
    );
  assert.deepEqual(keysOf(full), keysOf(reduced));
}
