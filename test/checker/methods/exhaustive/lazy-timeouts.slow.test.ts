/** The slow cases of lazy-timeouts.test.ts. */

import assert from "node:assert/strict";
import test from "node:test";

import { mean, sumBy } from "es-toolkit";

import { computeLastElectionDistribution } from "../../../../checker/methods/probability/distribution.ts";
import { createMarkovChainBuilder } from "../../../../checker/methods/probability/chain.ts";
import {
  computeRecoveryTimeOdds,
  listPermutations,
} from "../../../../checker/methods/probability/recovery-time.ts";
import { createSeededRandom } from "../../../support/random-walks.ts";
import type { SeededRandom } from "../../../support/random-walks.ts";
import { buildModelSetup } from "../../../support/model.ts";
import { tickAllWithUpfrontTimeouts, startUpfrontTimeoutCluster } from "./eager-timeout-cluster.ts";
import type { RecoveryTimeOdds } from "../../../../traces/format/documents.ts";
import { createRejoinCluster, testLazyAgainstEager } from "./lazy-timeouts.support.ts";
import { createCluster } from "../../../../model/reductions/compose.ts";

testLazyAgainstEager([
  ["etcd-3.1.4", 2, 8, [1, 3]],
  ["etcd-3.1.4+prevote", 2, 9, [0, 4]],
  ["etcd-3.4", 2, 9, [2, 5]],
  ["raft-basic", 2, 9, [2, 5]],
  ["etcd-3.1.4", 3, 6, [4]],
  ["etcd-3.4+prevote", 3, 5, [1]],
]);

test("the Markov chain gives the same distribution with eager and lazy timeouts", () => {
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
  cluster: ReturnType<typeof createCluster>,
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
  test(`${variant}: the computed distribution matches a simulation with eager timeouts`, (context) => {
    const seed = 20170416;
    context.diagnostic(`seed ${seed}, ${count} executions`);
    const start = { scenario: "rejoin", electionTick, budgets: {}, searchConfig: {} };
    const setup = buildModelSetup(variant, start);
    const odds = computeRecoveryTimeOdds(setup);
    const [random, cluster] = [createSeededRandom(seed), createCluster(setup)];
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
  });
}
