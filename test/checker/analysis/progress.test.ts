/** Tests the liveness and worst-case analyses on hand-built search results. */

import assert from "node:assert/strict";
import test from "node:test";

import { checkAlwaysEventually, checkAlwaysReachable } from "../../../checker/analysis/liveness.ts";
import {
  emptyGraphPath,
  findShortestPath,
  findShortLasso,
  isGraphFullyExplored,
} from "../../../checker/analysis/paths.ts";
import {
  analyzeProgressProperties,
  canStabilizeWithoutElection,
} from "../../../checker/analysis/progress.ts";
import type { ClusterSearchResult } from "../../../checker/analysis/progress.ts";
import {
  findSccs,
  findSccsCached,
  propagateFlagsToPredecessors,
} from "../../../checker/analysis/scc.ts";
import { findWorstCasePath } from "../../../checker/analysis/worst-case.ts";
import { livenessPropertyNames, worstCaseMetrics } from "../../../checker/properties/properties.ts";
import { zeroFaultBudgets } from "../../../model/cluster/config.ts";
import { createInitialEnvironment } from "../../../model/cluster/environment.ts";
import { edgeLabelFlags, encodeStepDownSender } from "../../../model/cluster/edge-labels.ts";
import { asNodeId } from "../../../model/raft/ids.ts";
import { assertFieldsEqual, assertAcceptsAndRejects } from "../../support/assertions.ts";
import {
  buildSearchConfig,
  buildLeader,
  buildLog,
  buildMembers,
  buildMemberBrokenLinkFields,
} from "../../support/builders.ts";
import type { MemberFixtureOverrides } from "../../support/builders.ts";
import { buildGraphFromEdges } from "./graph-helpers.ts";
import type { LabeledEdge } from "./graph-helpers.ts";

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
    frontier: 0,
    boundHits: {},
    stateAt: (state) => ({ localStates: members[state]!, shared }),
    flagStates: (isFlagged) =>
      Uint8Array.from(members, (localStates) =>
        Number(localStates.some((member, i) => isFlagged(i, member))),
      ),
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

test("computes the requested worst cases and verdicts of a complete search", () => {
  assertFieldsEqual(analyzeProgressProperties(recovery), {
    stableStates: 1,
    worst: [2, 1, 1, 3, 0].map((worst, i) => ({
      name: worstCaseMetrics[i],
      worst,
      atLeast: null,
      evidence: { kind: "witness" },
    })),
    liveness: livenessPropertyNames
      .slice(0, 2)
      .map((name) => ({ name, verdict: "holds", evidence: null })),
  });
  assertFieldsEqual(analyzeProgressProperties(recovery, ["StepDowns"]), {
    worst: [{ name: "StepDowns", evidence: { path: { states: [0, 1] } } }],
    liveness: [],
  });
  assertFieldsEqual(
    analyzeProgressProperties(buildSearch([withLeader], [[0, 0, time]])).worst,
    Array(5).fill({ worst: 0, evidence: { path: emptyGraphPath } }),
  );
  assert.throws(() => analyzeProgressProperties({ ...recovery, graph: null }), /graph/);
});

test("reports unknown when the search is incomplete, but not when a fault budget is exhausted", () => {
  const unknown = {
    worst: [{ worst: null, atLeast: 2 }],
    liveness: livenessPropertyNames.map((name) => ({ name, verdict: "unknown" })),
  };
  const analyze = (fields: Partial<ClusterSearchResult>) =>
    analyzeProgressProperties({ ...recovery, ...fields }, [
      "ElectionRounds",
      ...livenessPropertyNames,
    ]);
  assertFieldsEqual(analyze({ frontier: 1 }), unknown);
  for (const bound of ["capacity", "campaigns", "largeGap"])
    assertFieldsEqual(analyze({ boundHits: { [bound]: 2 } }), {
      ...unknown,
      limitingBounds: { [bound]: 2 },
    });
  assertFieldsEqual(
    analyze({ boundHits: { crashes: 1, capacity: 0 } }).liveness,
    Array(4).fill({ verdict: "holds" }),
  );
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
  const evidence = { kind: "lasso", lasso: { cycle: { states: [1, 1] } } };
  const { worst, liveness } = analyzeProgressProperties(search, [
    "TimeToStableLeader",
    ...livenessPropertyNames,
  ]);
  assertFieldsEqual(worst, [{ worst: "unbounded", evidence }]);
  assertFieldsEqual(liveness, Array(4).fill({ verdict: "violated", evidence }));
  for (const [i, pattern] of [/livelock/, /stable leader/, /follow/, /log/].entries())
    assert.match(liveness[i]!.reason!, pattern);
  assertFieldsEqual(analyzeProgressProperties({ ...search, boundHits: { capacity: 1 } }).liveness, [
    { verdict: "violated" },
    { verdict: "unknown" },
  ]);
});

test("reports a deadlock when every edge from a state is a fault", () => {
  const { liveness, stableStates } = analyzeProgressProperties(
    buildSearch(
      [withLeader, leaderless],
      [
        [0, 0, time],
        [0, 1, fault],
        [1, 0, fault],
      ],
    ),
  );
  const evidence = { kind: "witness", path: { states: [0, 1] } };
  assert.equal(stableStates, 1);
  assertFieldsEqual(liveness, [
    { verdict: "unknown", evidence },
    { verdict: "violated", evidence },
  ]);
  assert.match(liveness[0]!.reason!, /time cannot pass/);
  assert.match(liveness[1]!.reason!, /stable leader/);
});

test("counts a leader as stable despite failed campaigns if it has a quorum", () => {
  const faulty = [{ up: false }, { isolated: true }, buildMemberBrokenLinkFields(1)];
  assertAcceptsAndRejects(
    (state: MemberFixtureOverrides[]) =>
      analyzeProgressProperties(buildSearch([state], [[0, 0, campaign]]), []).stableStates === 1,
    {
      yes: faulty.map((member) => withLeader.with(1, member)),
      no: [leaderless, ...faulty.map((member) => [buildLeader(), member, member])],
    },
  );
});

test("a step-down is a disruption only if a member with a stale log caused it", () => {
  const state = withLeader.with(2, { log: buildLog("444") });
  const count = (labels: number, sender: number) =>
    analyzeProgressProperties(
      buildSearch(
        [state, withLeader, withLeader],
        [
          [0, 1, labels | encodeStepDownSender(asNodeId(sender))],
          [1, 2, stepDown],
        ],
      ),
      ["Disruptions"],
    ).worst[0]!.worst;
  assert.deepEqual(
    [count(stepDown, 3), count(stepDown, 2), count(stepDown, 0), count(time, 3)],
    [1, 0, 0, 0],
  );
});

test("canStabilizeWithoutElection is true only if a stable state is reachable without an election", () => {
  const canKeep = (edges: LabeledEdge[], haveFaultsEnded = true) =>
    canStabilizeWithoutElection(
      buildSearch([withLeader, leaderless, withLeader], [[0, 1, 0], ...edges]),
      () => haveFaultsEnded,
    );
  assert.equal(canKeep([[1, 2, time]]), true);
  assert.equal(canKeep([[1, 2, time]], false), false);
  assert.equal(canKeep([[1, 2, election]]), false);
  assert.equal(canKeep([[1, 3, time]]), null);
  assert.throws(
    () => canStabilizeWithoutElection({ ...recovery, graph: null }, () => true),
    /graph/,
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
