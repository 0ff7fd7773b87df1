/** Compares different searches of one model, with each reduction on and off. */

import assert from "node:assert/strict";

import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import { noSearchLimits } from "../../../checker/explore/explore.ts";
import type { SearchResult } from "../../../checker/explore/explore.ts";
import { canonicalizeState, globalStateKey } from "../../../checker/explore/successors.ts";
import { runNaiveSearch, computeReducedSuccessors } from "./naive-search.ts";
import { analyzeProgressProperties } from "../../../checker/analysis/progress.ts";
import { safetyProperties } from "../../../checker/properties/properties.ts";
import { createCluster } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { ClusterEnvironment } from "../../../model/cluster/environment.ts";
import type { Member } from "../../../model/cluster/member.ts";
import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import { pickSearchCounts, listOutgoingEdges, exploreWithTestDefaults } from "./search-helpers.ts";

type Found = SearchResult<Member, ClusterEnvironment>;

const upTo = (maxStates: number) => ({ limits: { ...noSearchLimits, maxStates } });

const withGraph = (question: ModelSetup, maxStates: number): Promise<Found> =>
  exploreWithTestDefaults(createCluster(question), {
    properties: safetyProperties,
    keepsGraph: true,
    ...upTo(maxStates),
  });

const nonZero = (counts: Readonly<Record<string, number>>) =>
  Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));

/** "whole": compared to the end; "beginning": the graph is larger, and its beginning was compared. */
export async function assertExplorerMatchesNaiveSearch(
  question: ModelSetup,
  maxStates: number,
): Promise<"whole" | "beginning"> {
  const system = createCluster(question);
  const first = await withGraph(question, maxStates);
  const isWhole = first.stopReason === null;
  if (isWhole) {
    const plain = runNaiveSearch(system);
    assert.deepEqual(pickSearchCounts(first), pickSearchCounts(plain));
    // The plain search knows no numbers, so it cannot tell that a gap's length was forgotten.
    assert.deepEqual(nonZero({ ...first.boundHits, farGap: 0 }), plain.refused);
  }
  assertEdges(system, first, isWhole ? first.states : maxStates / 4);
  const found = await exploreWithTestDefaults(createCluster(question), {
    properties: safetyProperties,
    ...upTo(maxStates),
  });
  assert.deepEqual(toldOf(system, found), toldOf(system, first), "without the graph");
  return isWhole ? "whole" : "beginning";
}

/** All that no way to search may change. */
function toldOf(system: ClusterTransitionSystem, found: Found): unknown {
  const { stopReason, frontier, boundHits, actions, relevant } = found;
  const violations = found.violations.map((violation) =>
    violation === null
      ? null
      : [violation.depth, violation.path().map((state) => globalStateKey(system, state))],
  );
  return {
    ...pickSearchCounts(found),
    stopReason,
    frontier,
    boundHits,
    actions,
    relevant,
    violations,
  };
}

/** What leaves each of the first states, by the plain rules. */
function assertEdges(
  system: ClusterTransitionSystem,
  { graph, states, stateAt }: Found,
  maxStates: number,
): void {
  assert.ok(graph !== null);
  const keys = Array.from({ length: states }, (_, number) =>
    globalStateKey(system, stateAt(number)),
  );
  for (let number = 0; number < Math.min(graph.states, maxStates); number += 1) {
    const found: readonly unknown[] = listOutgoingEdges(graph, number).map(([to, edgeLabels]) => [
      keys[to],
      edgeLabels,
    ]);
    const plain = computeReducedSuccessors(system, stateAt(number)).steps.map(
      ({ after, edgeLabels }) => [
        globalStateKey(system, canonicalizeState(system, after)),
        edgeLabels,
      ],
    );
    assert.deepEqual(found, plain, `state ${number}`);
  }
}

const depthsOf = ({ violations }: Found): readonly (number | null)[] =>
  violations.map((violation) => violation?.depth ?? null);

/** The reductions that leave depths as they are; the third makes them no less. */
const off: readonly SearchConfigOverrides[] = [
  { termNormalization: false },
  { timeouts: "eager" },
  { por: false },
];

/** How many reductions were compared: a graph that is too large without one is left out. */
export async function assertReductionsPreserveResults(
  question: ModelSetup,
  maxStates: number,
): Promise<number> {
  const reduced = await wholeSearch(question, maxStates);
  if (reduced === null) return 0;
  let compared = 0;
  for (const searchConfig of off) {
    const unreduced = {
      ...question,
      searchConfig: overrideSearchConfig(question.searchConfig, searchConfig),
    };
    const full = await wholeSearch(unreduced, 8 * maxStates);
    if (full === null) continue;
    const name = JSON.stringify(searchConfig);
    assert.deepEqual(answersOf(full), answersOf(reduced), name);
    if (searchConfig.por === undefined) assert.deepEqual(depthsOf(full), depthsOf(reduced), name);
    else assertNoLess(depthsOf(reduced), depthsOf(full));
    if (searchConfig.termNormalization !== undefined) assertMerged(question, full, reduced);
    compared += 1;
  }
  return compared;
}

/** null: the graph is too large, or a bound was hit that may hide something. */
async function wholeSearch(question: ModelSetup, maxStates: number): Promise<Found | null> {
  const found = await withGraph(question, maxStates);
  if (found.stopReason !== null) return null;
  const isHiding = (found.boundHits["farGap"] ?? 0) > 0 || (found.boundHits["capacity"] ?? 0) > 0;
  return isHiding ? null : found;
}

function answersOf(found: Found): unknown {
  const { worst, liveness } = analyzeProgressProperties(found);
  return [
    worst.map(({ name, worst: most, atLeast }) => [name, most ?? atLeast]),
    liveness.map(({ name, verdict }) => [name, verdict]),
  ];
}

function assertNoLess(reduced: readonly (number | null)[], full: readonly (number | null)[]): void {
  reduced.forEach((depth, at) => {
    const least = full[at] ?? null;
    assert.equal(depth === null, least === null, "a violation is found with both or with neither");
    assert.ok((depth ?? 0) >= (least ?? 0), "none is found at a lesser depth by leaving steps out");
  });
}

/** The canonical forms of all states are the states of the reduced graph. */
function assertMerged(question: ModelSetup, full: Found, reduced: Found): void {
  const system = createCluster(question);
  const keysOf = ({ states, stateAt }: Found): ReadonlySet<string> =>
    new Set(
      Array.from({ length: states }, (_, at) =>
        globalStateKey(system, canonicalizeState(system, stateAt(at))),
      ),
    );
  assert.deepEqual(keysOf(full), keysOf(reduced));
}
