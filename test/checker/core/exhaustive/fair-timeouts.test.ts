/** Tests on whole clusters that a split vote is a livelock exactly if no draw of timeouts can end it. */

import { groupBy, omit } from "es-toolkit";
import { expect, vi } from "vitest";

import { checkModel } from "#checker/core/check-model.ts";
import { confirmFinding, judgeTrace } from "#checker/core/confirm.ts";
import { forcedLivelockNote } from "#checker/core/exhaustive/progress/forced-livelock.ts";
import * as searches from "#checker/core/exhaustive/progress/search-from.ts";
import { isSuspected } from "#checker/core/findings/finding.ts";
import { eventuallyStableLeader } from "#checker/core/properties/progress-properties.ts";
import { findProperty, type Property } from "#checker/core/properties/properties.ts";
import { adaptUserProperty } from "#checker/core/properties/user-code/user-property.ts";
import { loadVariantModuleObject } from "#checker/model-check/modules/loading/load.ts";
import { clusterStateKey } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { listEnabledSteps } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { etcdVariants } from "#model/cluster/variants/variants.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { canonicalizeState } from "#model/system/successors.ts";
import { buildFixtureSetup, buildMemberSpecs } from "#test/support/builders.ts";
import { extendedTest, ifExtended, slowTest } from "#test/support/suite.ts";
import { findWinningStates, type Choice } from "./plain-end-components.ts";

type Module = Parameters<typeof loadVariantModuleObject>[0];

const [plain, preVote] = ["etcd-3.4", "etcd-3.4+prevote"];

/** Returns a module that replaces each timeout of its base. */
const withTimeouts = (base: string, choose: (draw: number, id: number) => number): Module => ({
  extends: base,
  init: ({ timeout, id }) => ({ timeout: choose(timeout, id) }),
  step: (node, input, rules, step) =>
    step(node, { ...input, draws: input.draws.map((draw) => choose(draw, node.id)) }, rules),
});

const sevenOrEight = (draw: number) => 7 + (draw % 2);

/** A candidate notes its draw, but always waits 7 ticks. */
const storesUnusedJitter: Module = {
  extends: plain,
  own: { jitter: 0 },
  init: () => ({ timeout: 7 }),
  step(node, input, rules, base) {
    const result = base(node, { ...input, draws: input.draws.map(() => 7) }, rules);
    if (result.node.role !== "candidate" || result.node.term === node.term) return result;
    return { ...result, node: { ...result.node, own: { jitter: input.draws[0]! % 2 } } };
  },
};

/** Builds a cluster without a leader, whose last member is down. */
function buildSetup(
  module: Module,
  { logs = ["4", "4", "4"], electionTick = 5, delay = 1 } = {},
): ModelSetup {
  const variant = loadVariantModuleObject(module, (base) =>
    etcdVariants.find(({ name }) => name === base)!,
  );
  const cluster = buildMemberSpecs(
    logs.map((log, i) => ({ log, commit: 1, condition: i === logs.length - 1 ? "down" : "up" })),
  );
  const scenario = { name: "leaderless", cluster, members: logs.length, term: 5, electionTick };
  return { ...buildFixtureSetup({ delay }, scenario), variant };
}

async function decide(setup: ModelSetup, property: Property = eventuallyStableLeader) {
  const { conclusions } = await checkModel({
    scope: { kind: "scenario" },
    setup,
    properties: [property],
  });
  return conclusions[0]!.finding;
}

/** Asks the plain solver whether the network can prevent every election. It tells a draw by its actions. */
function canPreventElection(setup: ModelSetup): boolean {
  const cluster = createReducedCluster(setup);
  const states: ClusterState[] = [];
  const numbers = new Map<string, number>();
  function add(state: ClusterState): number {
    const canonical = canonicalizeState(cluster, state);
    const key = clusterStateKey(canonical);
    if (!numbers.has(key)) numbers.set(key, states.push(canonical) - 1);
    return numbers.get(key)!;
  }

  add(cluster.initial[0]);
  const choices: Choice[] = [];
  for (const [from, state] of states.entries()) {
    if (state.localStates.some(({ node }) => node.role === "leader")) continue;
    const byInput = groupBy(listEnabledSteps(cluster, state), ({ action }) =>
      JSON.stringify({ ...action, fires: null, draws: null }),
    );
    for (const steps of Object.values(byInput)) {
      const outcomes = steps.map(({ after, edgeLabels }) => ({
        to: add(after),
        labels: edgeLabels,
      }));
      choices.push({ from, outcomes });
    }
  }
  return findWinningStates(choices, edgeLabelFlags.time).size > 0;
}

const designs: [subject: string, verdict: string, Module][] = [
  ["etcd's timeouts", "holds", withTimeouts(preVote, (draw) => draw)],
  ["one fixed timeout", "holds", withTimeouts(preVote, (draw, id) => (id === 1 ? 7 : draw))],
  ["a preferred leader", "holds", withTimeouts(preVote, (draw, id) => (id === 1 ? 5 : draw))],
  [
    "a dead member's short timeout",
    "holds",
    withTimeouts(plain, (draw, id) => (id === 3 ? 2 : draw)),
  ],
  ["small gaps that add up", "holds", withTimeouts(plain, sevenOrEight)],
  ["small gaps that pre-votes close", "violated", withTimeouts(preVote, sevenOrEight)],
  ["fixed timeouts", "violated", withTimeouts(plain, () => 7)],
  ["a jitter that is stored but not used", "violated", storesUnusedJitter],
];

for (const [subject, verdict, module] of designs) {
  // With PreVote, a search has several times as many states.
  const defineTest = module.extends === preVote ? extendedTest : slowTest;
  defineTest(`with ${subject}, the search and a plain solver both say "${verdict}"`, async () => {
    const setup = buildSetup(module);
    expect((await decide(setup)).verdict).toBe(verdict);
    expect(canPreventElection(setup)).toBe(verdict === "violated");
  });
}

extendedTest("the random timeouts of a member that cannot win excuse no livelock", async () => {
  const module = withTimeouts(preVote, (draw, id) => (id === 1 ? draw : 4));
  const setup = buildSetup(module, { logs: ["4", "44", "44", "44"], electionTick: 3, delay: 0 });
  expect((await decide(setup)).verdict).toBe("violated");
});

const defineGoal = (eventually: (members: readonly { role: string; own?: unknown }[]) => boolean) =>
  adaptUserProperty(
    { name: "Mine", description: "", eventually: ({ members }) => eventually(members) },
    "mine.ts",
  );

/** Finds a cycle of collisions, and judges it as if its trace had assumed fair timeouts. */
async function judgeAsFair(module: Module, property: Property) {
  const setup = buildSetup(module);
  const searchConfig = overrideSearchConfig(setup.searchConfig, { fairTimeouts: false });
  const trace = (await decide({ ...setup, searchConfig }, property)).trace!;
  const judged = judgeTrace({ ...trace, network: omit(trace.network, ["fairTimeouts"]) }, property);
  return judged.ok ? judged.ruling.outcome : judged.error;
}

const names = [
  "EventuallyStableLeader",
  ...ifExtended("ElectionRounds", "TimeToStableLeader", "EventuallyFollowed"),
];
const hasLeader = defineGoal((members) => members.some(({ role }) => role === "leader"));

for (const property of [...names.map((name) => findProperty(name)!), ...ifExtended(hasLeader)]) {
  slowTest(`a cycle of collisions violates ${property.name} only if no draw ends it`, async () => {
    expect(await judgeAsFair(storesUnusedJitter, property)).toBe("confirmed");
    expect(await judgeAsFair(withTimeouts(plain, sevenOrEight), property)).toBe("refuted");
  });
}

extendedTest("forced collisions do not violate a goal that some draw reaches", async () => {
  const drawsOne = defineGoal((members) =>
    members.some(({ role, own }) => role === "leader" || JSON.stringify(own) === '{"jitter":1}'),
  );
  expect(await judgeAsFair(storesUnusedJitter, drawsOne)).toBe("refuted");
});

slowTest(
  "a livelock with random draws is only a suspicion until a second search has confirmed it",
  async () => {
    const finding = await decide(buildSetup(storesUnusedJitter));
    expect(finding).toMatchObject({ verdict: "violated", notes: [forcedLivelockNote] });

    vi.spyOn(searches, "searchFrom").mockReturnValue("undecided");
    const unconfirmed = confirmFinding({ ...finding });
    expect([unconfirmed.verdict, isSuspected(unconfirmed)]).toEqual(["undecided", true]);
  },
);
