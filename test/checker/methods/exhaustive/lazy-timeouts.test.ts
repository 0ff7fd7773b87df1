/**
 * Tests that deferring the draw of a timeout (lazy) gives the same probabilities as drawing it at
 * every reset (eager). Time is measured in tick rounds, in which every member ticks once.
 */

import assert from "node:assert/strict";
import test from "node:test";

import { mean, sumBy } from "es-toolkit";

import { computeLastElectionDistribution } from "../../../../checker/methods/probability/distribution.ts";
import { createMarkovChainBuilder } from "../../../../checker/methods/probability/chain.ts";
import {
  computeTimeoutExpiryProbability,
  applyRestartTickAdvance,
  tickAndDeliverAll,
} from "../../../../checker/methods/probability/schedule.ts";
import type { TickOutcome } from "../../../../checker/methods/probability/schedule.ts";
import {
  computeRecoveryTimeOdds,
  listPermutations,
} from "../../../../checker/methods/probability/recovery-time.ts";
import { createSeededRandom } from "../../../support/random-walks.ts";
import type { SeededRandom } from "../../../support/random-walks.ts";
import { buildModelSetup } from "../../../support/model.ts";
import { createTransitionSystemForSetup } from "../../../../checker/variants/transition-system.ts";
import type { ClusterTransitionSystem } from "../../../../model/cluster/system.ts";
import { noIndex } from "../../../../model/raft/ids.ts";
import { nodeStateKey } from "../../../../model/cluster/member.ts";
import type { NodeState } from "../../../../model/raft/node.ts";
import { defaultSearchConfig, overrideSearchConfig } from "../../../../model/cluster/config.ts";
import type { SearchConfigOverrides, SearchConfig } from "../../../../model/cluster/config.ts";
import {
  tickAllWithUpfrontTimeouts,
  startUpfrontTimeoutCluster,
  enumerateTimeoutDraws,
} from "./eager-timeout-cluster.ts";
import type { DrawTimeout, UpfrontTimeoutCluster } from "./eager-timeout-cluster.ts";
import type { RecoveryTimeOdds } from "../../../../traces/format/documents.ts";
import { fastTest, isSlowSuite, slowTest } from "../../../support/suite.ts";

function createRejoinCluster(
  variant: string,
  electionTick: number,
  overrides: SearchConfigOverrides,
): ClusterTransitionSystem {
  const start = { scenario: "rejoin", electionTick, budgets: {}, searchConfig: {} };
  const setup = buildModelSetup(variant, start);
  const searchConfig: SearchConfig = overrideSearchConfig(defaultSearchConfig, {
    skew: "async",
    por: false,
    ...overrides,
  });
  return createTransitionSystemForSetup({ ...setup, searchConfig });
}

type Probabilities = ReadonlyMap<string, number>;

/**
 * The fields that the comparison ignores. The timeouts differ by design, and `pendingConfIndex`
 * matters only for membership changes, which this scenario does not have.
 */
const ignoredFields = { timeout: 0, timeoutOpen: false, pendingConfIndex: noIndex };

/** Sums the probabilities of states that differ only in the ignored fields. */
function toStateDistribution(
  weighted: Iterable<readonly [readonly NodeState[], number]>,
): Probabilities {
  const probabilities = new Map<string, number>();
  for (const [nodes, probability] of weighted) {
    const key = nodes.map((node) => nodeStateKey({ ...node, ...ignoredFields })).join("|");
    probabilities.set(key, (probabilities.get(key) ?? 0) + probability);
  }
  return probabilities;
}

/** Returns the state distribution after each tick round, enumerating every draw at every reset. */
function computeEagerDistributions(
  cluster: ClusterTransitionSystem,
  order: readonly number[],
  rounds: number,
): readonly Probabilities[] {
  const { rules } = cluster;
  const enumerateOutcomes = (
    priorProbability: number,
    run: (draw: DrawTimeout) => UpfrontTimeoutCluster,
  ): Weighted<readonly NodeState[]> =>
    enumerateTimeoutDraws(rules.electionTick, run).map(({ result, probability }) => [
      result.nodes,
      priorProbability * probability,
    ]);
  let current = enumerateOutcomes(1, (draw) => startUpfrontTimeoutCluster(cluster, draw));
  return Array.from({ length: rounds }, () => {
    const all = current.flatMap(([nodes, priorProbability]) =>
      enumerateOutcomes(priorProbability, (draw) =>
        tickAllWithUpfrontTimeouts(nodes, order, rules, draw),
      ),
    );
    current = mergeByKey(all, (nodes) => nodes.map(nodeStateKey).join("|"));
    return toStateDistribution(current);
  });
}

type Members = TickOutcome["members"];

/**
 * Returns the state distribution after each tick round, branching at each tick on whether a
 * deferred timeout expires.
 */
function computeLazyDistributions(
  cluster: ClusterTransitionSystem,
  order: readonly number[],
  rounds: number,
): readonly Probabilities[] {
  let current: Weighted<Members> = [[cluster.initial[0].localStates, 1]];
  const advance = (outcomesOf: (members: Members) => readonly TickOutcome[]): void => {
    const all = current.flatMap(([state, priorProbability]) =>
      outcomesOf(state).map((outcome): [Members, number] => [
        outcome.members,
        priorProbability * outcome.probability,
      ]),
    );
    current = mergeByKey(all, (members) => members.map(cluster.localStateKey).join("|"));
  };
  return Array.from({ length: rounds }, () => {
    advance((state) => applyRestartTickAdvance(cluster, state));
    for (const processIndex of order)
      advance((state) => tickAndDeliverAll(cluster, state, processIndex));
    return toStateDistribution(
      current.map(([members, probability]) => [members.map(({ node }) => node), probability]),
    );
  });
}

type Weighted<Item> = readonly (readonly [Item, number])[];

function mergeByKey<Item>(all: Weighted<Item>, keyOf: (item: Item) => string): Weighted<Item> {
  const byKey = new Map<string, readonly [Item, number]>();
  for (const [item, probability] of all) {
    const key = keyOf(item);
    byKey.set(key, [item, (byKey.get(key)?.[1] ?? 0) + probability]);
  }
  return [...byKey.values()];
}

function assertSameDistribution(
  actual: Probabilities,
  expected: Probabilities,
  context: string,
): void {
  assert.deepEqual([...actual.keys()].sort(), [...expected.keys()].sort(), context);
  for (const [key, probability] of expected) {
    assert.ok(Math.abs((actual.get(key) ?? NaN) - probability) < 1e-12, `${context}: ${key}`);
  }
}

const slowCases = [
  ["etcd-3.4", 2, 9, [2, 5]],
  ["raft-basic", 2, 9, [2, 5]],
  ["etcd-3.1.4", 3, 6, [4]],
  ["etcd-3.4+prevote", 3, 5, [1]],
] as const;

/**
 * Each element of `orders` is an index into the permutations of the three members, and selects the
 * order in which they tick. The slow suite includes orders in which the rejoined member ticks
 * first, second and last.
 */
for (const [variant, electionTick, rounds, orders] of [
  ["etcd-3.1.4", 2, isSlowSuite ? 8 : 6, [1, 3]],
  ["etcd-3.1.4+prevote", 2, 9, [0, 4]],
  ...(isSlowSuite ? slowCases : []),
] as const) {
  test(`${variant}: lazy and eager timeouts agree at electionTick ${electionTick}`, () => {
    const cluster = createRejoinCluster(variant, electionTick, { termNormalization: false });
    for (const orderIndex of isSlowSuite ? orders : orders.slice(0, 1)) {
      const order = listPermutations([0, 1, 2])[orderIndex] ?? [];
      const expected = computeEagerDistributions(cluster, order, rounds);
      for (const [round, actual] of computeLazyDistributions(cluster, order, rounds).entries()) {
        assertSameDistribution(
          actual,
          expected[round] ?? new Map(),
          `order ${order.join()}, round ${round + 1}`,
        );
      }
    }
  });
}

slowTest("the Markov chain gives the same distribution with eager and lazy timeouts", () => {
  const [eager, lazy] = (["eager", "lazy"] as const).map((timeouts) => {
    const rounds = createMarkovChainBuilder(
      createRejoinCluster("etcd-3.4", 3, { timeouts }),
      50_000,
    );
    return computeLastElectionDistribution(rounds.build([2, 0, 1]));
  });
  assert.ok(eager !== undefined && lazy !== undefined);
  for (const [ticks, probability] of lazy.distribution.entries()) {
    assert.ok(Math.abs(probability - (eager.distribution[ticks] ?? 0)) < 1e-11, `${ticks} ticks`);
  }
  for (const count of ["campaigns", "stepDowns"] as const) {
    assert.ok(Math.abs(lazy[count] - eager[count]) < 1e-9, count);
  }
});

fastTest("computeTimeoutExpiryProbability yields a uniform distribution of timeouts", () => {
  const electionTick = 7;
  let survivalProbability = 1;
  for (let timeout = electionTick; timeout < 2 * electionTick; timeout += 1) {
    const expiryProbability =
      survivalProbability * computeTimeoutExpiryProbability(timeout, electionTick);
    assert.ok(Math.abs(expiryProbability - 1 / electionTick) < 1e-12);
    survivalProbability -= expiryProbability;
  }
  assert.ok(Math.abs(survivalProbability) < 1e-12);
});

const electionTick = 5;
/**
 * A leader that lasts this many tick rounds without a campaign or step-down is considered stable.
 */
const quietRounds = 4 * electionTick;

interface Sample {
  readonly ticks: number;
  readonly campaigns: number;
  readonly stepDowns: number;
}

/**
 * Simulates one execution with a random tick order and random timeouts, until the leader is stable.
 */
function simulateExecution(
  cluster: ReturnType<typeof createTransitionSystemForSetup>,
  random: SeededRandom,
): Sample {
  const orders = listPermutations([0, 1, 2]);
  const order = orders[random.below(orders.length)]!;
  const draw = (): number => electionTick + random.below(electionTick);
  let { nodes } = startUpfrontTimeoutCluster(cluster, draw);
  let [ticks, campaigns, stepDowns] = [0, 0, 0];
  for (let round = 1, lastEventRound = 0; round - lastEventRound <= quietRounds; round += 1) {
    const after = tickAllWithUpfrontTimeouts(nodes, order, cluster.rules, draw);
    nodes = after.nodes;
    if (after.counts.elections > 0) ticks = round;
    campaigns += after.counts.campaigns;
    stepDowns += after.counts.stepDowns;
    const hasLeader = nodes.some(({ role }) => role === "leader");
    if (!hasLeader || after.counts.campaigns + after.counts.stepDowns > 0) lastEventRound = round;
  }
  return { ticks, campaigns, stepDowns };
}

/**
 * Asserts that a sample mean is within five standard errors of the expected value. A correct
 * implementation would fail this check for about one seed in a million. The seed is fixed, so the
 * test is deterministic.
 */
function assertMeanAgrees(name: string, values: readonly number[], expected: number): void {
  const sampleMean = mean(values);
  const variance = mean(values.map((value) => (value - sampleMean) ** 2));
  const standardError = Math.sqrt(Math.max(variance, 1e-6) / values.length);
  const message = `${name}: ${sampleMean} simulated, ${expected} expected`;
  assert.ok(Math.abs(sampleMean - expected) <= 5 * standardError, message);
}

const computeTail = ({ distribution }: RecoveryTimeOdds, minTicks: number): number =>
  sumBy(distribution, ([ticks, probability]) => (ticks >= minTicks ? probability : 0));

for (const [variant, count] of [
  ["etcd-3.1.4", 700],
  ["etcd-3.4", 400],
] as const) {
  slowTest(
    `${variant}: the computed distribution matches a simulation with eager timeouts`,
    (context) => {
      const seed = 20170416;
      context.diagnostic(`seed ${seed}, ${count} executions`);
      const start = { scenario: "rejoin", electionTick, budgets: {}, searchConfig: {} };
      const setup = buildModelSetup(variant, start);
      const odds = computeRecoveryTimeOdds(setup);
      const [random, cluster] = [createSeededRandom(seed), createTransitionSystemForSetup(setup)];
      const samples = Array.from({ length: count }, () => simulateExecution(cluster, random));
      const values = (field: keyof Sample): readonly number[] =>
        samples.map((sample) => sample[field]);
      const times = values("ticks");
      assertMeanAgrees("mean ticks", times, odds.meanTicks ?? NaN);
      for (const minTicks of [7, 10, 15, 20, 25]) {
        const reached = times.map((ticks) => (ticks >= minTicks ? 1 : 0));
        assertMeanAgrees(`at least ${minTicks} ticks`, reached, computeTail(odds, minTicks));
      }
      assertMeanAgrees("campaigns", values("campaigns"), odds.expectedCampaigns ?? NaN);
      assertMeanAgrees("stepDowns", values("stepDowns"), odds.expectedStepDowns ?? NaN);
    },
  );
}
