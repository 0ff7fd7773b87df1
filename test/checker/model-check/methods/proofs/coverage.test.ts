/**
 * Tests that the term-by-term search (see term-search.ts) over-approximates the model. Every
 * concrete state of several small configurations must be covered by an abstract state.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { withoutStateSpaceReductions } from "#checker/core/exhaustive/reductions.ts";
import { AbstractMembers } from "#checker/model-check/methods/proofs/any-network/abstract-members.ts";
import { AbstractProtocol } from "#checker/model-check/methods/proofs/any-network/abstract-protocol.ts";
import { Cuts } from "#checker/model-check/methods/proofs/any-network/cuts.ts";
import type { ScenarioStart } from "#checker/model-check/methods/proofs/any-network/scenario-start.ts";
import {
  createLogTermRanker,
  currentTermPlaceholder,
  logEntriesKey,
} from "#checker/model-check/methods/proofs/any-network/term-model.ts";
import { TermByTermSearch } from "#checker/model-check/methods/proofs/any-network/term-search.ts";
import { Random } from "#checker/core/random.ts";
import { walkRandomly } from "#checker/model-check/methods/sampling/walks.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { startPath } from "#model/cluster/path.ts";
import { zeroFaultBudgets } from "#model/cluster/scenarios/budgets.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { lastIndex } from "#model/raft/log.ts";
import type { NodeState } from "#model/raft/node.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { exploreWithTestDefaults } from "#test/checker/core/explore/search-helpers.ts";
import { type ModelSetupOptions, buildModelSetup } from "#test/support/model.ts";
import { tryScenarioStart } from "#test/support/proofs.ts";
import { arbitraryCluster } from "#test/support/random-cluster.ts";
import {
  memberNames,
  runComparisonOnGeneratedInputs,
  tryResolveModel,
} from "#test/support/random-config.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { listNodes } from "./node-sets.ts";

/**
 * The abstract states, keyed by a description of the members' Raft logs. For each member, an
 * abstract state holds the descriptions of the node states that the member may be in.
 */
type Coverage = Map<string, Set<string>[][]>;

function describeLogs(nodes: readonly NodeState[], term: number): string {
  const rank = createLogTermRanker(nodes, term);
  return nodes.map(({ log }) => logEntriesKey(rank(log))).join(" ");
}

/**
 * Describes the parts of a node that the abstraction retains. Members are named by their position
 * in `order`.
 */
function describeNode(node: NodeState, term: number, order: readonly number[]): string {
  const { role, commit, vote, lead } = node;
  if (node.term < term) return `behind ${commit}`;
  const votes = order.map(
    (id) => role === "candidate" && node.votes.some(({ from, granted }) => granted && from === id),
  );
  const matches = order.map((id) => node.progress.find((peer) => peer.id === id)?.match);
  return [role, commit, order.indexOf(vote), order.indexOf(lead), ...votes, ...matches].join();
}

function computeCoverage(variant: string, maxEntries: number): Coverage {
  return searchAbstraction(
    buildModelSetup(variant, { scenario: "bootstrap" }),
    new Cuts(maxEntries),
  );
}

function searchAbstraction(setup: ModelSetup, cuts: Cuts, start?: ScenarioStart): Coverage {
  const protocol = new AbstractProtocol(createReducedCluster(setup).rules, stepNodeUnfrozen);
  const local = new AbstractMembers(protocol, cuts, start);
  const coverage: Coverage = new Map();
  for (const state of new TermByTermSearch(local).run()) {
    expect(state.suspected).toBe(0);
    const members = state.nodes.map((set) => listNodes(local, set));
    const key = describeLogs(
      members.map((nodes) => nodes[0]!),
      currentTermPlaceholder,
    );
    const described = members.map((nodes, i) => {
      // Both followers use ID 2. For the third member, swap IDs 2 and 3 to restore the real IDs.
      const order = i === 2 ? [1, 3, 2] : [1, 2, 3];
      return new Set(nodes.map((node) => describeNode(node, currentTermPlaceholder, order)));
    });
    coverage.set(key, [...(coverage.get(key) ?? []), described]);
  }
  expect(local.brokenAssumption).toBeNull();
  return coverage;
}

const orders = [
  [1, 2, 3],
  [1, 3, 2],
  [2, 1, 3],
  [2, 3, 1],
  [3, 1, 2],
  [3, 2, 1],
];

function isCovered(coverage: Coverage, nodes: readonly NodeState[]): boolean {
  const term = Math.max(...nodes.map((node) => node.term));
  return orders.some((order) => {
    const placed = order.map((id) => nodes[id - 1]!);
    const described = placed.map((node) => describeNode(node, term, order));
    return coverage
      .get(describeLogs(placed, term))
      ?.some((state) => state.every((set, i) => set.has(described[i]!)));
  });
}

/**
 * Explores the concrete model exhaustively, and returns the distinct combinations of node states.
 */
async function searchExactly(
  variant: string,
  { budgets, searchConfig }: ModelSetupOptions,
): Promise<NodeState[][]> {
  const cluster = createReducedCluster(
    buildModelSetup(variant, {
      scenario: "bootstrap",
      budgets: { ...zeroFaultBudgets, ...budgets },
      searchConfig: { termNormalization: false, symmetry: true, ...searchConfig },
    }),
  );
  const { states, stateAt, stopReason } = await exploreWithTestDefaults(cluster, {
    limits: { maxStates: 150_000 },
  });
  expect(stopReason).toBeNull();
  const distinct = new Map<string, NodeState[]>();
  for (let i = 0; i < states; i += 1) {
    const nodes = stateAt(i).localStates.map(({ node }) => node);
    distinct.set(
      nodes
        .map((node) => [node.term, logEntriesKey(node.log), describeNode(node, 0, orders[0]!)])
        .join(" "),
      nodes,
    );
  }
  return [...distinct.values()];
}

test("the abstraction covers every state of a single election, but not every state that a mutant reaches", async () => {
  const coverage = computeCoverage("etcd-3.4", 1);
  const options = {
    budgets: { expiries: 1 },
    searchConfig: { delay: "async", order: "any" },
  } as const;
  const covered = (nodes: readonly NodeState[]): boolean => isCovered(coverage, nodes);
  expect((await searchExactly("etcd-3.4", options)).every(covered)).toBe(true);
  expect((await searchExactly("mutant:minority-quorum", options)).every(covered)).toBe(false);
});

/**
 * The configurations to explore concretely. In each, the campaigns and proposals add up to at most
 * two, so no log exceeds the two entries that the abstraction covers.
 */
const exactSearches: readonly (readonly [string, ModelSetupOptions])[] = [
  [
    "etcd-3.1.4",
    { budgets: { expiries: 2 }, searchConfig: { delay: "async", order: "any", dup: 1 } },
  ],
  ["raft-basic", { budgets: { expiries: 2, heartbeats: 1 }, searchConfig: { delay: "async" } }],
  [
    "etcd-3.6",
    { budgets: { proposals: 1, expiries: 1 }, searchConfig: { delay: "async", loss: 1 } },
  ],
  [
    "etcd-3.5",
    { budgets: { crashes: 1, restarts: 1 }, searchConfig: { delay: "sync", maxCampaigns: 2 } },
  ],
];

for (const [variant, options] of exactSearches) {
  slowTest(
    `the abstraction covers every state of ${variant} with ${JSON.stringify(options)}`,
    async (context) => {
      const coverage = computeCoverage(variant, 2);
      const states = await searchExactly(variant, options);
      void context.annotate(`${states.length} combinations of nodes`);
      expect(states.find((nodes) => !isCovered(coverage, nodes))).toBeUndefined();
    },
  );
}

// From the initial state of a scenario

const faults = {
  delay: "async",
  order: "any",
  crashes: 2,
  restarts: 2,
  proposals: 2,
  loss: 3,
  dup: 2,
} as const;

/** Demands that the search covers the states of random executions. Returns how many distinct ones they had. */
function assertCoversWalks(setup: ModelSetup, start: ScenarioStart, walks: number): number {
  const coverage = searchAbstraction(setup, start.cuts, start);
  const searchConfig = withoutStateSpaceReductions(setup.searchConfig);
  const cluster = createReducedCluster({ ...setup, searchConfig });
  const random = new Random(1);
  const seen = new Set<string>();
  for (let walk = 0; walk < walks; walk += 1) {
    for (const { after } of walkRandomly(startPath(cluster), random, 120)) {
      const nodes = after.localStates.map(({ node }) => node);
      if (nodes.some(({ log }) => lastIndex(log) > start.cuts.maxIndex)) break;
      const key = nodes
        .map((node) => [node.term, logEntriesKey(node.log), describeNode(node, 0, orders[0]!)])
        .join(" ");
      if (!seen.has(key)) expect(isCovered(coverage, nodes), key).toBe(true);
      seen.add(key);
    }
  }
  return seen.size;
}

for (const [variant, scenario, define] of [
  ["etcd-3.1.4", "rejoin", slowTest],
  ["etcd-3.6", "rejoin-far-behind", slowTest],
  ["etcd-3.4", "figure-8", extendedTest],
] as const) {
  define(`the search from ${scenario} covers the random executions of ${variant}`, () => {
    const setup = buildModel(variant, { scenario, electionTick: 2, ...faults });
    expect(assertCoversWalks(setup, tryScenarioStart(setup, 1)!, 40)).toBeGreaterThan(100);
  });
}

extendedTest("the search from a generated state covers its random executions", async (context) => {
  const variants = fc.constantFrom("etcd-3.1.4", "etcd-3.4", "etcd-3.6");
  const inputs = fc.tuple(variants, arbitraryCluster(memberNames));
  await runComparisonOnGeneratedInputs(context, inputs, 15, ([variant, cluster]) => {
    const scenario = { format: "quorate-scenario", version: 2, name: "random", cluster } as const;
    const setup = tryResolveModel({ variant, scenario, electionTick: 2, ...faults });
    const start = setup && tryScenarioStart(setup, 1);
    // With more cuts, a single search takes many seconds.
    const isSmall = start !== null && start.cuts.ends.length <= 5;
    return Promise.resolve(isSmall ? assertCoversWalks(setup!, start, 20) : 0);
  });
});
