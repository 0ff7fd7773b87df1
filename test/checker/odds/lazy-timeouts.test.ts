import assert from "node:assert/strict";
import test from "node:test";

import { computeLastElectionDistribution } from "../../../checker/analysis/markov/distribution.ts";
import { createMarkovChainBuilder } from "../../../checker/analysis/markov/chain.ts";
import {
  computeTimeoutExpiryProbability,
  connectRestartedMembers,
  tickAndDeliverAll,
} from "../../../checker/analysis/markov/schedule.ts";
import type { TickOutcome } from "../../../checker/analysis/markov/schedule.ts";
import { computeOdds, permutations } from "../../../checker/check/odds.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { noIndex } from "../../../model/raft/ids.ts";
import { nodeStateKey } from "../../../model/cluster/member.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import { defaultSearchConfig, overrideSearchConfig } from "../../../model/cluster/config.ts";
import type { SearchConfigOverrides, SearchConfig } from "../../../model/cluster/config.ts";
import {
  runEagerTimeoutRound,
  startEagerTimeoutCluster,
  enumerateTimeoutDraws,
  seeded,
} from "./eager-timeout-cluster.ts";
import type { DrawTimeout, EagerTimeoutCluster } from "./eager-timeout-cluster.ts";
import type { RecoveryTimeOdds } from "../../../traces/schema/documents.ts";
import { isSlowSuite, slowTest } from "../../support/suite.ts";

function clusterAt(
  variant: string,
  electionTick: number,
  given: SearchConfigOverrides,
): ClusterTransitionSystem {
  const start = { scenario: "rejoin", electionTick, budgets: {}, searchConfig: {} };
  const question = resolveSetup(variant, start);
  const searchConfig: SearchConfig = overrideSearchConfig(defaultSearchConfig, {
    skew: "async",
    por: false,
    ...given,
  });
  return createCluster({ ...question, searchConfig });
}

type Probabilities = ReadonlyMap<string, number>;

/** The timeouts are what differs; the last is set as in etcd, but read by no rule of the model. */
const notCompared = { timeout: 0, timeoutOpen: false, pendingConfIndex: noIndex };

/** How likely each state is, all of it but that. */
function seen(weighted: Iterable<readonly [readonly NodeState[], number]>): Probabilities {
  const found = new Map<string, number>();
  for (const [nodes, probability] of weighted) {
    const key = nodes.map((node) => nodeStateKey({ ...node, ...notCompared })).join("|");
    found.set(key, (found.get(key) ?? 0) + probability);
  }
  return found;
}

/** After each round, drawing at every reset and trying every draw. */
function eagerly(
  cluster: ClusterTransitionSystem,
  order: readonly number[],
  rounds: number,
): readonly Probabilities[] {
  const { rules } = cluster;
  const everyWay = (
    before: number,
    run: (draw: DrawTimeout) => EagerTimeoutCluster,
  ): Weighted<readonly NodeState[]> =>
    enumerateTimeoutDraws(rules.electionTick, run).map(({ result, probability }) => [
      result.nodes,
      before * probability,
    ]);
  let now = everyWay(1, (draw) => startEagerTimeoutCluster(cluster, draw));
  return Array.from({ length: rounds }, () => {
    const all = now.flatMap(([nodes, before]) =>
      everyWay(before, (draw) => runEagerTimeoutRound(nodes, order, rules, draw)),
    );
    now = sameAsOne(all, (nodes) => nodes.map(nodeStateKey).join("|"));
    return seen(now);
  });
}

type Members = TickOutcome["members"];

/** After each round, with the timeouts left open and decided by their hazards. */
function lazily(
  cluster: ClusterTransitionSystem,
  order: readonly number[],
  rounds: number,
): readonly Probabilities[] {
  let now: Weighted<Members> = [[cluster.initial[0].localStates, 1]];
  const after = (outcomesOf: (members: Members) => readonly TickOutcome[]): void => {
    const all = now.flatMap(([state, before]) =>
      outcomesOf(state).map((outcome): [Members, number] => [
        outcome.members,
        before * outcome.probability,
      ]),
    );
    now = sameAsOne(all, (members) => members.map(cluster.localStateKey).join("|"));
  };
  return Array.from({ length: rounds }, () => {
    after((state) => connectRestartedMembers(cluster, state));
    for (const processIndex of order)
      after((state) => tickAndDeliverAll(cluster, state, processIndex));
    return seen(now.map(([members, chance]) => [members.map(({ node }) => node), chance]));
  });
}

type Weighted<Item> = readonly (readonly [Item, number])[];

function sameAsOne<Item>(all: Weighted<Item>, keyOf: (item: Item) => string): Weighted<Item> {
  const byKey = new Map<string, readonly [Item, number]>();
  for (const [item, probability] of all) {
    const key = keyOf(item);
    byKey.set(key, [item, (byKey.get(key)?.[1] ?? 0) + probability]);
  }
  return [...byKey.values()];
}

function areSame(found: Probabilities, expected: Probabilities, where: string): void {
  assert.deepEqual([...found.keys()].sort(), [...expected.keys()].sort(), where);
  for (const [key, probability] of expected) {
    assert.ok(Math.abs((found.get(key) ?? NaN) - probability) < 1e-12, `${where}: ${key}`);
  }
}

const longHazards = [
  ["etcd-3.4", 2, 9, [2, 5]],
  ["raft-basic", 2, 9, [2, 5]],
  ["etcd-3.1.4", 3, 6, [4]],
  ["etcd-3.4+prevote", 3, 5, [1]],
] as const;

/** Of the orders, some: one with the rejoined member first, last and between, by turns. */
for (const [variant, electionTick, rounds, orders] of [
  ["etcd-3.1.4", 2, isSlowSuite ? 8 : 6, [1, 3]],
  ["etcd-3.1.4+prevote", 2, 9, [0, 4]],
  ...(isSlowSuite ? longHazards : []),
] as const) {
  test(`${variant}: lazy and eager timeouts agree at electionTick ${electionTick}`, () => {
    const cluster = clusterAt(variant, electionTick, { termNormalization: false });
    for (const at of isSlowSuite ? orders : orders.slice(0, 1)) {
      const order = permutations([0, 1, 2])[at] ?? [];
      const expected = eagerly(cluster, order, rounds);
      for (const [round, found] of lazily(cluster, order, rounds).entries()) {
        areSame(found, expected[round] ?? new Map(), `order ${order.join()}, round ${round + 1}`);
      }
    }
  });
}

test("the chain is the same whether timeouts are drawn at the reset or left open", () => {
  const [eager, lazy] = (["eager", "lazy"] as const).map((timeouts) => {
    const rounds = createMarkovChainBuilder(clusterAt("etcd-3.4", 3, { timeouts }), 50_000);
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

test("the hazards of one draw make every timeout equally likely", () => {
  const electionTick = 7;
  let left = 1;
  for (let timeout = electionTick; timeout < 2 * electionTick; timeout += 1) {
    const runsOut = left * computeTimeoutExpiryProbability(timeout, electionTick);
    assert.ok(Math.abs(runsOut - 1 / electionTick) < 1e-12);
    left -= runsOut;
  }
  assert.ok(Math.abs(left) < 1e-12);
});

const electionTick = 5;
/** Long after every timeout: a leader that is still there has nothing left to fear. */
const quietRounds = 4 * electionTick;

interface Sample {
  readonly ticks: number;
  readonly campaigns: number;
  readonly stepDowns: number;
}

/** One execution: random order, random timeouts, until nothing has happened for long. */
function simulated(cluster: ReturnType<typeof createCluster>, random: () => number): Sample {
  const orders = permutations([0, 1, 2]);
  const order = orders[Math.floor(random() * orders.length)] ?? [];
  const draw = (): number => electionTick + Math.floor(random() * electionTick);
  let { nodes } = startEagerTimeoutCluster(cluster, draw);
  let [ticks, campaigns, stepDowns] = [0, 0, 0];
  for (let round = 1, last = 0; round - last <= quietRounds; round += 1) {
    const after = runEagerTimeoutRound(nodes, order, cluster.rules, draw);
    nodes = after.nodes;
    if (after.happened.elections > 0) ticks = round;
    campaigns += after.happened.campaigns;
    stepDowns += after.happened.stepDowns;
    const isCalm = nodes.some(({ role }) => role === "leader");
    if (!isCalm || after.happened.campaigns + after.happened.stepDowns > 0) last = round;
  }
  return { ticks, campaigns, stepDowns };
}

const meanOf = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length;

/** Five standard errors: by chance it is wrong once in a million seeds, and this seed is fixed. */
function agrees(name: string, values: readonly number[], expected: number): void {
  const mean = meanOf(values);
  const variance = meanOf(values.map((value) => (value - mean) ** 2));
  const error = Math.sqrt(Math.max(variance, 1e-6) / values.length);
  const about = `${name}: ${mean} simulated, ${expected} expected`;
  assert.ok(Math.abs(mean - expected) <= 5 * error, about);
}

const tail = ({ distribution }: RecoveryTimeOdds, least: number): number =>
  distribution.reduce((sum, [ticks, probability]) => (ticks >= least ? sum + probability : sum), 0);

for (const [variant, count] of [
  ["etcd-3.1.4", 700],
  ["etcd-3.4", 400],
] as const) {
  slowTest(
    `${variant}: the odds are those of a simulation that draws at every reset`,
    (context) => {
      const seed = 20170416;
      context.diagnostic(`seed ${seed}, ${count} executions`);
      const start = { scenario: "rejoin", electionTick, budgets: {}, searchConfig: {} };
      const question = resolveSetup(variant, start);
      const odds = computeOdds(question);
      const [random, cluster] = [seeded(seed), createCluster(question)];
      const samples = Array.from({ length: count }, () => simulated(cluster, random));
      const values = (of: keyof Sample): readonly number[] => samples.map((sample) => sample[of]);
      const times = values("ticks");
      agrees("mean ticks", times, odds.meanTicks ?? NaN);
      for (const least of [7, 10, 15, 20, 25]) {
        const reached = times.map((ticks) => (ticks >= least ? 1 : 0));
        agrees(`at least ${least} ticks`, reached, tail(odds, least));
      }
      agrees("campaigns", values("campaigns"), odds.expectedCampaigns ?? NaN);
      agrees("stepDowns", values("stepDowns"), odds.expectedStepDowns ?? NaN);
    },
  );
}
