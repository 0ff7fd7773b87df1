/**
 * Tests verdicts whose right answer is known, and that each trace violates its reported property.
 */

import { expect, test } from "vitest";

import type { ModelConfig, ScenarioFile, Trace, UserProperty } from "#checker/api.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { createUnreducedStateMachine } from "#checker/core/exhaustive/traces/concretize.ts";
import { findInvariant } from "#checker/core/properties/properties.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { listOutcomes } from "#test/checker/model-check/check/support.ts";
import { simulateRecovery } from "#test/checker/model-check/methods/simulation/simulate.support.ts";
import { check } from "#test/support/api.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { recordTrace } from "#traces/format/record.ts";

type Cluster = NonNullable<ScenarioFile["cluster"]>;

const scenario = (custom: Partial<ScenarioFile>): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  name: "custom",
  extends: "rejoin",
  ...custom,
});

const log = [{ term: 4, last: 9 }];
const member = (name: string, custom: Partial<Cluster[number]> = {}): Cluster[number] => ({
  name,
  term: 4,
  log,
  commit: 9,
  ...custom,
});

const leader = member("sn-2", { role: "leader" });

async function checkAndReplay(
  config: ModelConfig,
  ...properties: readonly string[]
): Promise<object> {
  const { results, traces } = await check(config, { properties, maxStates: 50_000 });
  for (const trace of Object.values(traces)) {
    const found = verifyTrace(trace, findInvariant(trace.claim.property));
    expect(found.ok, found.ok ? "" : found.error).toBe(true);
  }
  return listOutcomes(results);
}

slowTest("a follower that restarts in a healthy cluster may depose the leader once", async () => {
  const cluster = [
    member("mn-0", { vote: "sn-2" }),
    member("mn-1", { condition: "restarted" }),
    leader,
  ];
  const config = { variant: "etcd-3.4", scenario: scenario({ cluster }) };
  expect(await checkAndReplay(config, "StepDowns", "TimeToStableLeader")).toStrictEqual({
    StepDowns: 1,
    // The step-down can happen in tick 2, and the next timeout can take 9 ticks.
    TimeToStableLeader: 11,
  });
});

slowTest("the worst-case time includes the tick in which the election happens", async () => {
  // Both remaining members may draw the longest timeout, which is 5 ticks. The first one to time
  // out wins the election within the same tick.
  const cluster = [member("mn-0"), member("mn-1"), member("sn-2", { condition: "down" })];
  const config = { variant: "etcd-3.5", scenario: scenario({ cluster }), electionTick: 3 };
  expect(await checkAndReplay(config, "TimeToStableLeader")).toStrictEqual({
    TimeToStableLeader: 5,
  });
  const { distribution } = await simulateRecovery(buildModelSetup(config.variant, config), {
    runs: 200,
  });
  expect(distribution.at(-1)?.[0], "the longest possible recovery should take 5 ticks").toBe(5);
});

test("two survivors can split the vote with a delay of 1, but not of 0", async () => {
  const cluster = [member("mn-0"), member("mn-1"), member("sn-2", { condition: "down" })];
  const config = { variant: "etcd-3.6", scenario: scenario({ cluster }), electionTick: 3 };
  const noSplitVote: UserProperty = {
    name: "NoSplitVote",
    description: "At most one member is a candidate.",
    checkState: ({ members }) =>
      members.filter(({ role }) => role === "candidate").length > 1 ? "split vote" : null,
  };
  for (const [delay, verdict] of ["holds", "violated"].entries()) {
    const options = { properties: [noSplitVote] };
    const { results } = await check({ ...config, delay, maxCampaigns: 2 }, options);
    expect(results[0]?.verdict).toBe(verdict);
  }
});

test("finds the livelock cycle when a member is permanently down", async () => {
  const cluster = [member("mn-0"), member("mn-1", { condition: "down" }), leader];
  const config = { variant: "etcd-3.4", scenario: scenario({ cluster, electionTick: 2 }) };
  expect(await checkAndReplay(config, "ElectionRounds")).toStrictEqual({
    ElectionRounds: "unbounded",
  });
});

slowTest("symmetry reduction does not swap a voter with a learner", async () => {
  const cluster = [member("mn-0", { condition: "restarted" }), member("mn-1"), leader];
  const voters = ["mn-0", "sn-2"];
  const custom = scenario({ cluster, voters, electionTick: 3 });
  const config = { variant: "etcd-3.4", scenario: custom, maxCampaigns: 2 };
  expect(await checkAndReplay(config, "StepDowns:0")).toStrictEqual({ "StepDowns:0": "violated" });
});

test("symmetry reduction does not swap two members if only one has a flapping link", async () => {
  const cluster = [member("mn-0", { role: "leader" }), member("mn-1"), member("sn-2")];
  const budgets = { partitions: 1, heals: 1 };
  const custom = scenario({
    cluster,
    electionTick: 3,
    targets: [],
    flappingLinks: ["mn-1--sn-2"],
    budgets,
  });
  const config = { variant: "etcd-3.4", scenario: custom };
  expect(await checkAndReplay(config, "StepDowns:0")).toStrictEqual({ "StepDowns:0": "holds" });
});

slowTest(
  "falls back to concrete terms when term normalization yields a spurious counterexample",
  async () => {
    const cluster = [member("mn-0"), member("mn-1", { term: 6 }), leader];
    const custom = scenario({
      extends: "leader-crash",
      electionTick: 2,
      cluster,
      broken: ["mn-1--mn-0"],
      budgets: { restarts: 1 },
    });
    const config = { variant: "etcd-3.4", scenario: custom, maxCampaigns: 2 };
    expect(await checkAndReplay(config, "ElectionRounds:1")).toStrictEqual({
      "ElectionRounds:1": "violated",
    });
  },
);

test("unlimited pauses make the recovery time unbounded", async () => {
  const targets = ["mn-0", "mn-1", "sn-2"];
  const custom = scenario({ electionTick: 2, targets, pauseTicks: 1, unlimitedFaults: true });
  const config = { variant: "etcd-3.5", scenario: custom, skew: 2 };
  expect(await checkAndReplay(config, "TimeToStableLeader")).toStrictEqual({
    TimeToStableLeader: "unbounded",
  });
});

slowTest("TimeToStableLeader does not count ticks during which the leader is stable", async () => {
  const others = [member("mn-0"), member("mn-1", { condition: "down" })];
  const custom = scenario({ cluster: [...others, leader], electionTick: 3 });
  const config = { variant: "mutant:minority-quorum", scenario: custom, loss: 1 };
  expect(await checkAndReplay(config, "TimeToStableLeader")).toStrictEqual({
    TimeToStableLeader: 1,
  });
});

slowTest("a lasso replays on a network that loses and reorders messages", async () => {
  const behind = member("mn-0", { log: [{ term: 4, last: 7 }], commit: 7 });
  const custom = scenario({
    cluster: [behind, member("mn-1", { condition: "restarted" }), leader],
    electionTick: 2,
  });
  const config = {
    variant: "etcd-3.1.4+lead-fix",
    scenario: custom,
    loss: 1,
    order: "any",
  } as const;
  expect(await checkAndReplay(config, "ElectionRounds")).toStrictEqual({
    ElectionRounds: "unbounded",
  });
});

test("a custom scenario with membership changes stores the initial membership in each log", () => {
  const cluster = [member("mn-0"), member("mn-1"), leader];
  const setup = buildModelSetup("etcd-3.4", {
    scenario: scenario({ extends: "replace-member", cluster }),
  });
  const [{ localStates }] = createReducedCluster(setup).initial;
  const membership = { voters: [1, 2, 3], learners: [] };
  for (const { node } of localStates) expect(node.log.base.membership).toStrictEqual(membership);
});

/**
 * Records a heartbeat cycle of a healthy cluster as a lasso that falsely claims to violate
 * `property`.
 */
function forgeLasso(property: string, reason: string): Trace {
  const healthy = { scenario: "leader-crash", electionTick: 3, delay: "sync" } as const;
  const setup = resolveModelOptions("etcd-3.5", {
    ...healthy,
    crashes: 0,
    restarts: 0,
    proposals: 0,
  });
  const machine = createUnreducedStateMachine(createReducedCluster(setup));
  const startsNoElection = ({ events }: ClusterStep): boolean =>
    !events.some(({ kind }) => kind === "startingElection");
  const path: ClusterStep[] = [];
  const state = (): ClusterState => path.at(-1)?.after ?? machine.initial;
  const keys: string[] = [];
  while (!keys.includes(machine.canonicalKey(state()))) {
    keys.push(machine.canonicalKey(state()));
    path.push(
      machine.successors(state()).find(startsNoElection) ?? expect.fail("no step is enabled"),
    );
  }
  const loop = keys.indexOf(machine.canonicalKey(state()));
  const cycle = { firstStep: loop + 1, lastStep: path.length };
  const claim = { kind: "lasso", property, cycle } as const;
  return recordTrace({ ...setup, claim, reason }, machine, path);
}

test("rejects a lasso whose cycle has only heartbeats", () => {
  for (const property of [
    "StepDowns",
    "ElectionRounds",
    "TimeToStableLeader",
    "EventuallyStableLeader",
    "EventuallyFollowed",
  ]) {
    const found = verifyTrace(forgeLasso(property, "there is no bound"), null);
    expect(
      !found.ok && found.error.includes(`the cycle does not violate ${property}`),
      property,
    ).toBe(true);
  }
});

extendedTest("supports an election timeout of thousands of ticks", async () => {
  const config = {
    variant: "etcd-3.4",
    scenario: "rejoin",
    electionTick: 2000,
    delay: "sync",
  } as const;
  const { results } = await check(config, { properties: ["ElectionSafety"], maxStates: 1000 });
  expect(results.map(({ verdict }) => verdict)).toStrictEqual(["holds"]);
});
