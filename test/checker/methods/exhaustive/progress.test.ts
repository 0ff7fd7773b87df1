/** Tests the liveness and worst-case analyses on hand-built search results. */

import assert from "node:assert/strict";

import { test } from "vitest";

import {
  checkAlwaysEventually,
  checkAlwaysReachable,
} from "../../../../checker/methods/exhaustive/liveness.ts";
import {
  emptyGraphPath,
  findShortestPath,
  findShortLasso,
} from "../../../../checker/methods/exhaustive/paths.ts";
import { analyzeProgressProperties } from "../../../../checker/methods/exhaustive/progress-analysis.ts";
import type { ClusterSearchResult } from "../../../../checker/methods/exhaustive/incompleteness.ts";
import {
  findSccs,
  findSccsCached,
  propagateFlagsToPredecessors,
} from "../../../../checker/methods/exhaustive/scc.ts";
import { findWorstCasePath } from "../../../../checker/methods/exhaustive/worst-case.ts";
import { findProgressProperty } from "../../../../checker/properties/properties.ts";
import { createInitialEnvironment } from "../../../../model/cluster/environment.ts";
import { edgeLabelFlags } from "../../../../model/cluster/edge-labels.ts";
import { zeroFaultBudgets } from "../../../../model/cluster/budgets.ts";
import { assertFieldsEqual, assertAcceptsAndRejects } from "../../../support/assertions.ts";
import {
  buildSearchConfig,
  buildLeader,
  buildMembers,
  buildMemberBrokenLinkFields,
  type MemberFixtureOverrides,
} from "../../../support/builders.ts";
import { buildGraphFromEdges, isGraphFullyExplored, type LabeledEdge } from "./graph-helpers.ts";
import { deriveGraphVerdict } from "../../explore/search-helpers.ts";
import { describeReason } from "../../../../checker/methods/reasons.ts";

const { campaign, stepDown, election, fault, time } = edgeLabelFlags;

const withLeader: MemberFixtureOverrides[] = [buildLeader(), {}, {}];
const leaderless: MemberFixtureOverrides[] = [{}, {}, {}];

/** Builds a search result with the given states and edges. */
function buildSearch(
  states: MemberFixtureOverrides[][],
  edges: LabeledEdge[],
  fields: Partial<ClusterSearchResult> = {},
) {
  const members = states.map(buildMembers);
  const shared = createInitialEnvironment([], zeroFaultBudgets, buildSearchConfig());
  const result: Partial<ClusterSearchResult> = {
    graph: buildGraphFromEdges(states.length, edges),
    states: states.length,
    frontier: 0,
    stopReason: null,
    boundHits: {},
    stateAt: (state) => ({ localStates: members[state]!, shared }),
    flagStates: (isFlagged) =>
      Uint8Array.from(members, (localStates) =>
        Number(localStates.some((member, i) => isFlagged(i, member))),
      ),
    flagStatesByKey: (_keyOf, isFlagged) =>
      Uint8Array.from(members, (localStates) => Number(isFlagged(localStates))),
    ...fields,
  };
  return result as ClusterSearchResult;
}

const recovery = buildSearch(
  [withLeader, leaderless, leaderless, withLeader],
  [
    [0, 1, stepDown | time],
    [1, 2, campaign | time],
    [2, 3, campaign | election | time],
    [3, 3, time],
  ],
);

const analyze = (search: ClusterSearchResult, ...names: readonly string[]) =>
  analyzeProgressProperties(
    search,
    names.map((name) => findProgressProperty(name)!),
  ).map((finding, i) => ({
    name: names[i],
    ...finding,
    verdict: deriveGraphVerdict(finding),
  }));

const worstCaseMetrics = ["ElectionRounds", "StepDowns", "TimeToStableLeader"];
const stabilityNames = ["EventuallyStableLeader", "StableLeaderReachable"] as const;
const livenessPropertyNames = [
  ...stabilityNames,
  "EventuallyFollowed",
  "EventuallyCaughtUp",
] as const;

test("computes the requested worst cases and verdicts of a complete search", () => {
  assertFieldsEqual(analyze(recovery, ...worstCaseMetrics, ...stabilityNames), [
    ...[2, 1, 3].map((largest, i) => ({
      name: worstCaseMetrics[i],
      verdict: "holds",
      largest,
      execution: { kind: "witness" },
    })),
    ...stabilityNames.map((name) => ({ name, verdict: "holds", execution: null })),
  ]);
  assertFieldsEqual(analyze(recovery, "StepDowns"), [
    { name: "StepDowns", execution: { path: { states: [0, 1] } } },
  ]);
  assertFieldsEqual(
    analyze(buildSearch([withLeader], [[0, 0, time]]), ...worstCaseMetrics),
    Array(3).fill({ largest: 0, execution: { path: emptyGraphPath } }),
  );
  assert.throws(() => analyze({ ...recovery, graph: null }), /graph/);
});

test("reports unknown when the search is incomplete, but not when a fault budget is exhausted", () => {
  const expect = (verdict: string) => [
    { verdict, largest: 2 },
    ...livenessPropertyNames.map((name) => ({ name, verdict })),
  ];
  const analyzeWith = (fields: Partial<ClusterSearchResult>) =>
    analyze({ ...recovery, ...fields }, "ElectionRounds", ...livenessPropertyNames);
  assertFieldsEqual(analyzeWith({ frontier: 1 }), expect("unknown"));
  for (const bound of ["capacity", "campaigns", "largeGap"])
    assertFieldsEqual(analyzeWith({ boundHits: { [bound]: 2 } }), expect("unknown"));
  assertFieldsEqual(analyzeWith({ boundHits: { crashes: 1, capacity: 0 } }), expect("holds"));
});

test("prefers a leaderless cycle as the witness of a livelock", () => {
  const search = buildSearch(
    [withLeader, leaderless],
    [
      [0, 0, time],
      [0, 1, stepDown],
      [1, 1, time | campaign],
    ],
  );
  const execution = { kind: "lasso", lasso: { cycle: { states: [1, 1] } } };
  const [worst, ...liveness] = analyze(search, "TimeToStableLeader", ...livenessPropertyNames);
  assertFieldsEqual(worst, { largest: "unbounded", execution });
  assertFieldsEqual(liveness, Array(4).fill({ verdict: "violated", execution }));
  for (const [i, pattern] of [/livelock/, /stable leader/, /follow/, /log/].entries())
    assert.match(liveness[i]!.violation!, pattern);
  assertFieldsEqual(analyze({ ...search, boundHits: { capacity: 1 } }, ...stabilityNames), [
    { verdict: "violated" },
    { verdict: "unknown" },
  ]);
});

test("reports a deadlock when every edge from a state is a fault", () => {
  const search = buildSearch(
    [withLeader, leaderless],
    [
      [0, 0, time],
      [0, 1, fault],
      [1, 0, fault],
    ],
  );
  const liveness = analyze(search, ...stabilityNames);
  const execution = { kind: "witness", path: { states: [0, 1] } };
  assertFieldsEqual(liveness, [
    { verdict: "unknown", execution },
    { verdict: "violated", execution },
  ]);
  assert.match(describeReason(liveness[0]!.incompleteBecause[0]!), /time cannot pass/);
  assert.match(liveness[1]!.violation!, /stable leader/);
});

test("counts a leader as stable despite failed campaigns if it has a quorum", () => {
  const faulty = [{ up: false }, { isolated: true }, buildMemberBrokenLinkFields(1)];
  assertAcceptsAndRejects(
    (state: MemberFixtureOverrides[]) =>
      analyze(buildSearch([state], [[0, 0, campaign]]), "StableLeaderReachable")[0]!.verdict ===
      "holds",
    {
      yes: faulty.map((member) => withLeader.with(1, member)),
      no: [leaderless, ...faulty.map((member) => [buildLeader(), member, member])],
    },
  );
});

test("each pass over a small graph polls for cancellation once", () => {
  let polls = 0;
  const graph = { ...recovery.graph!, throwIfAborted: () => void (polls += 1) };
  const passes = [
    () => findSccsCached(graph, 0),
    () => findShortestPath(graph, () => false),
    () => propagateFlagsToPredecessors(graph, findSccsCached(graph, fault), 0, new Uint8Array(4)),
    () => findWorstCasePath(graph, { weights: () => 0, until: null, endsWith: 0 }),
  ];
  for (const [i, pass] of passes.entries()) {
    pass();
    assert.equal(polls, i + 1);
  }
});

test("a lasso minimizes the total length of stem and cycle, and ties go to the shorter stem", () => {
  const ring: LabeledEdge[] = [
    [0, 1, time],
    [1, 2, 0],
    [2, 3, 0],
    [3, 0, 0],
  ];
  const findCycle = (...extraEdges: LabeledEdge[]) => {
    const graph = buildGraphFromEdges(4, [...ring, ...extraEdges]);
    return findShortLasso(graph, findSccs(graph).componentOf, {
      excludedLabels: fault,
      isRequiredEdge: (edge) => graph.edgeLabels[edge] !== 0,
    })!.cycle.states;
  };
  assert.deepEqual(findCycle([2, 2, time]), [2, 2]);
  assert.deepEqual(findCycle([1, 2, time], [2, 1, 0]), [1, 2, 1]);
  const edgesWithoutEffect: LabeledEdge[] = [
    [3, 3, time],
    [2, 1, time],
    [1, 1, fault],
    [1, 4, time],
  ];
  for (const edge of edgesWithoutEffect) assert.deepEqual(findCycle(edge), [0, 1, 2, 3, 0]);
});

test("rejects a graph with unreachable states, and a worst case that overflows a 32-bit integer", () => {
  const graph = buildGraphFromEdges(2, [[1, 1, time]]);
  const good = Uint8Array.of(1, 0);
  const withWeight = (weight: number) => ({ weights: () => weight, until: null, endsWith: 0 });
  assert.throws(() => checkAlwaysEventually(graph, good, { time, faults: fault }), /reachable/);
  assert.throws(() => checkAlwaysReachable(graph, good, { excludedLabels: 0 }), /reachable/);
  assert.throws(() => findWorstCasePath(graph, withWeight(1)), /reachable/);
  assertFieldsEqual(
    findWorstCasePath(buildGraphFromEdges(2, [[0, 1, 0]]), withWeight(2 ** 31 - 1)),
    {
      worst: 2 ** 31 - 1,
    },
  );
  assert.throws(
    () => findWorstCasePath(buildGraphFromEdges(2, [[0, 1, 0]]), withWeight(2 ** 31)),
    /2\^31/,
  );
  assert.ok(!isGraphFullyExplored(buildGraphFromEdges(0, [])));
});
