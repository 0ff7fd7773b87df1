/** Tests the recovery time distributions that `RecoveryTime` computes, and its reports. */

import assert from "node:assert/strict";
import test from "node:test";

import { range, sum } from "es-toolkit";

import { overrideSearchConfig } from "../../../../model/cluster/config.ts";
import { listPermutations } from "../../../../checker/methods/probability/recovery-time.ts";
import {
  flagStatesReachingTargets,
  computeLastElectionDistribution,
} from "../../../../checker/methods/probability/distribution.ts";
import {
  computeTailProbability,
  computeMeanTicks,
  computeQuantileTicks,
  secondsToTicks,
} from "../../../../checker/methods/probability/statistics.ts";
import type {
  MarkovChain,
  LastElectionDistribution,
  MarkovTransition,
} from "../../../../checker/methods/probability/distribution.ts";
import { createMarkovChainBuilder } from "../../../../checker/methods/probability/chain.ts";
import { buildModelSetup } from "../../../support/model.ts";
import { crashMember } from "../../../../model/cluster/member-transition.ts";
import { createCluster } from "../../../../model/reductions/compose.ts";
import { parseQuorateDocument } from "../../../../traces/format/read.ts";
import { runQuorate } from "../../cli/in-process.ts";
import { assertNear, computeOddsFor, sumProbabilities } from "./odds.support.ts";

test("a new cluster's election time is the minimum of three timeouts", () => {
  const electionTick = 4;
  const odds = computeOddsFor("etcd-3.4", "bootstrap", electionTick);
  const { distribution, expectedCampaigns, expectedStepDowns } = odds;
  const probabilityOfNoTimeoutBefore = (ticks: number): number =>
    ((2 * electionTick - ticks) / electionTick) ** 3;
  assert.deepEqual(
    distribution.map(([ticks]) => ticks),
    [4, 5, 6, 7],
  );
  for (const [ticks, probability] of distribution) {
    assertNear(
      probability,
      probabilityOfNoTimeoutBefore(ticks) - probabilityOfNoTimeoutBefore(ticks + 1),
      `${ticks} ticks`,
    );
  }
  assert.ok(expectedCampaigns !== null && expectedStepDowns !== null);
  assertNear(expectedCampaigns, 1, "campaigns");
  assertNear(expectedStepDowns, 0, "step-downs");
});

test("the recovery time is zero for a cluster that is initially stable", () => {
  const odds = computeOddsFor("etcd-3.1.4", "partition", 5);
  assert.deepEqual(odds.distribution, [[0, 1]]);
  assert.deepEqual([odds.meanTicks, odds.p99Ticks, odds.expectedCampaigns], [0, 0, 0]);
});

test("a cluster without a quorum never stabilizes, and the truncated probability is zero", () => {
  const setup = buildModelSetup("etcd-3.4+prevote", {
    electionTick: 3,
    budgets: {},
    searchConfig: {},
  });
  const searchConfig = overrideSearchConfig(setup.searchConfig, { skew: "async", por: false });
  const cluster = createCluster({ ...setup, searchConfig });
  const [{ localStates, shared }] = cluster.initial;
  const crashed = localStates.map((member, processIndex) =>
    processIndex === 0 ? member : crashMember(member),
  );
  const builder = createMarkovChainBuilder(
    { ...cluster, initial: [{ localStates: crashed, shared }] },
    1000,
  );
  const { neverStableProbability, truncatedProbability, distribution } =
    computeLastElectionDistribution(builder.build([0, 1, 2]));
  assert.deepEqual([neverStableProbability, truncatedProbability, distribution], [1, 0, []]);
});

test("reports no probability if no execution was analyzed to the end", async () => {
  const { out } = await checkRejoin("--property RecoveryTime:3s --max-states 1 --format json");
  assert.match(out, /"verdict": "unknown"/);
  assert.doesNotMatch(out, /"recovery"/);
});

test("reports no mean when the state limit truncates the chain", () => {
  const odds = computeOddsFor("etcd-3.4", "rejoin", 2, { maxStates: 2 });
  assert.ok(odds.truncatedProbability > 0.5);
  assert.equal(odds.neverStableProbability, null);
  assert.deepEqual([odds.meanTicks, odds.p99Ticks, odds.expectedCampaigns], [null, null, null]);
  assertNear(sumProbabilities(odds), 1, "total including the truncated probability");
});

const checkRejoin = (options: string) =>
  runQuorate("check", "etcd-3.1.4", "--election-tick", "2", ...options.split(" "));

test("the text report starts with the requested probabilities", async () => {
  const { out, code } = await checkRejoin(
    "--property RecoveryTime,RecoveryTime:3s,RecoveryTime:9s",
  );
  const lines = out.split("\n");
  assert.equal(code, 0);
  assert.match(lines[1]!, /^RecoveryTime +rejoin, sync +mean \d\.\d+ s, p99 \d\.\d+ s {2}/);
  assert.match(lines[2]!, /^RecoveryTime:3s +rejoin, sync +\d+\.\d+ % take 3 s or more {2}/);
  assert.match(out, /^The probability that recovery takes at least 9 s is [\d.]+ % \(1 in \d+/m);
  assert.equal(out.match(/^Recovery time of/gm)?.length, 1);
  for (const line of lines.slice(4)) assert.ok(line.length <= 80, line);
});

test("reports truncation and exits with 3 at the state limit", async () => {
  const { out, code } = await checkRejoin("--property RecoveryTime:3s --max-states 5");
  assert.equal(code, 3);
  assert.match(out, /a total probability of [\d.]+ % were not\s+analyzed to the end/);
  assert.doesNotMatch(out, /takes at least 3 s is \d/);
});

test("the JSON report is deterministic and matches its schema", async () => {
  const readResults = async () => {
    const { out } = await checkRejoin("--property RecoveryTime:13s --json");
    const parsed = parseQuorateDocument("quorate-report", out);
    assert.ok(parsed.ok);
    return parsed.value.results;
  };
  const results = await readResults();
  assert.deepEqual(await readResults(), results);
  assert.deepEqual(
    results[0]?.recovery?.atLeast.map(({ seconds, ticks }) => [seconds, ticks]),
    [[13, 44]],
  );
});

test("computes quantiles, means and tail probabilities, and returns null for unknown quantiles and means", () => {
  const upToFiveTicks = {
    distribution: [0, 0.25, 0.25, 0, 0, 0.4],
    campaigns: 0,
    stepDowns: 0,
    neverStableProbability: 0,
    truncatedProbability: 0,
  };
  const complete = {
    ...upToFiveTicks,
    distribution: [...upToFiveTicks.distribution, 0, 0, 0, 0.1],
  };
  assert.deepEqual(
    [0.25, 0.5, 0.9, 0.99].map((quantile) => computeQuantileTicks(complete, quantile)),
    [1, 2, 5, 9],
  );
  assertNear(computeMeanTicks(complete) ?? NaN, 0.25 + 0.5 + 2 + 0.9, "meanTicks");
  assertNear(computeTailProbability(complete, 5), 0.5, "5 or more");
  assertNear(computeTailProbability(complete, 10), 0, "10 or more");
  const withLivelock = { ...upToFiveTicks, neverStableProbability: 0.1 };
  assert.deepEqual(
    [0.9, 0.99].map((quantile) => computeQuantileTicks(withLivelock, quantile)),
    [5, null],
  );
  assert.equal(computeMeanTicks(withLivelock), null);
  assertNear(
    computeTailProbability(withLivelock, 6),
    0.1,
    "the tail includes executions that never stabilize",
  );
  const truncated = { ...upToFiveTicks, truncatedProbability: 0.1 };
  assert.deepEqual(
    [0.2, 0.45, 0.95].map((quantile) => computeQuantileTicks(truncated, quantile)),
    [1, 2, null],
  );
  assert.equal(secondsToTicks(13, 300), 44);
  assert.equal(secondsToTicks(1.5, 300), 5);
});

const buildTransition = (
  state: number,
  probability: number,
  hasElection: boolean,
  campaigns = 0,
): MarkovTransition => ({
  to: state,
  probability,
  elections: hasElection ? 1 : 0,
  campaigns,
  stepDowns: 0,
});

function assertTotalIsOne({
  distribution,
  neverStableProbability,
  truncatedProbability,
}: LastElectionDistribution): void {
  assertNear(sum(distribution) + neverStableProbability + truncatedProbability, 1);
}

const meanRound = ({ distribution }: LastElectionDistribution): number =>
  sum(distribution.map((probability, round) => round * probability));

test("computeLastElectionDistribution matches the closed form of a geometric distribution", () => {
  const chance = 0.2;
  const chain: MarkovChain = {
    initial: 0,
    transitions: [
      [buildTransition(1, chance, true, 1), buildTransition(0, 1 - chance, false, 1)],
      [],
    ],
    isGoal: [false, true],
  };
  const result = computeLastElectionDistribution(chain);
  for (const round of [1, 2, 7, 40]) {
    assertNear(result.distribution[round], (1 - chance) ** (round - 1) * chance);
  }
  assertNear(meanRound(result), 1 / chance);
  assertNear(result.campaigns, 1 / chance);
  assert.ok(result.truncatedProbability < 1e-12 && result.neverStableProbability === 0);
  assertTotalIsOne(result);
});

/**
 * Builds the gambler's ruin chain on fortunes 0 to `maxFortune`. Every bet counts as an election,
 * and ruin counts as a campaign.
 */
function buildGamblersRuin(start: number, maxFortune: number, isRuinGoal: boolean): MarkovChain {
  const fortunes = range(maxFortune + 1);
  const isEnd = (fortune: number): boolean => fortune === 0 || fortune === maxFortune;
  return {
    initial: start,
    transitions: fortunes.map((fortune) =>
      isEnd(fortune)
        ? [buildTransition(fortune, 1, false)]
        : [
            buildTransition(fortune - 1, 0.5, true, fortune === 1 ? 1 : 0),
            buildTransition(fortune + 1, 0.5, true),
          ],
    ),
    isGoal: fortunes.map((fortune) => (fortune === 0 && isRuinGoal) || fortune === maxFortune),
  };
}

test("computeLastElectionDistribution matches the closed form of the gambler's ruin", () => {
  for (const [start, maxFortune] of [
    [1, 2],
    [3, 7],
    [5, 8],
  ] as const) {
    const result = computeLastElectionDistribution(buildGamblersRuin(start, maxFortune, true));
    assertNear(result.campaigns, 1 - start / maxFortune);
    assertNear(meanRound(result), start * (maxFortune - start));
    assertTotalIsOne(result);
  }
});

test("an absorbing non-goal state counts as never stable", () => {
  const result = computeLastElectionDistribution(buildGamblersRuin(3, 7, false));
  assertNear(result.neverStableProbability, 1 - 3 / 7);
  assertNear(sum(result.distribution), 3 / 7);
  assert.ok(result.truncatedProbability < 1e-12);
  assertTotalIsOne(result);
});

test("the recovery time ends at the last election, even if the goal is reached later", () => {
  // The transition from state 0 to state 1 always contains an election. From state 1, the chain is
  // equally likely to reach the goal or to return to state 0, so each election is the last one with
  // probability 1/2.
  const chain: MarkovChain = {
    initial: 0,
    transitions: [
      [buildTransition(1, 1, true)],
      [
        buildTransition(2, 0.25, false),
        buildTransition(1, 0.5, false),
        buildTransition(0, 0.25, false),
      ],
      [],
    ],
    isGoal: [false, false, true],
  };
  const result = computeLastElectionDistribution(chain);
  assertNear(result.distribution[1], 0.5);
  assertNear(result.distribution[2], 0);
  assertNear(result.distribution[3], 0.25 * 0.5);
  assertNear(result.distribution[4], 0.5 * 0.25 * 0.5);
  assertTotalIsOne(result);
});

test("the recovery time is zero if the initial state is a goal", () => {
  const chain: MarkovChain = {
    initial: 0,
    transitions: [[buildTransition(0, 1, false)]],
    isGoal: [true],
  };
  const expected = {
    distribution: [1],
    campaigns: 0,
    stepDowns: 0,
    neverStableProbability: 0,
    truncatedProbability: 0,
  };
  assert.deepEqual(computeLastElectionDistribution(chain), expected);
});

test("unexplored states count as truncated, not as never stable", () => {
  const chain: MarkovChain = {
    initial: 0,
    transitions: [[buildTransition(1, 0.75, true), buildTransition(2, 0.25, true)], [], []],
    isGoal: [false, true, false],
  };
  const result = computeLastElectionDistribution(chain);
  assert.deepEqual(result.distribution, [0, 0.75]);
  assert.deepEqual([result.truncatedProbability, result.neverStableProbability], [0.25, 0]);
});

test("computeLastElectionDistribution throws if the probabilities do not add up to 1", () => {
  const chain: MarkovChain = {
    initial: 0,
    transitions: [[buildTransition(1, 0.75, true)], []],
    isGoal: [false, true],
  };
  assert.throws(() => computeLastElectionDistribution(chain), /sum to 1, got 0.75/);
});

test("flagStatesReachingTargets flags exactly the states from which a target is reachable", () => {
  const successors = [[1], [2], [2], [4], [3, 0]].map((targets) =>
    targets.map((target) => ({ to: target })),
  );
  const thirdIsTarget = [false, false, true, false, false];
  assert.deepEqual(flagStatesReachingTargets(successors, thirdIsTarget), [
    true,
    true,
    true,
    true,
    true,
  ]);
  const firstIsTarget = [true, false, false, false, false];
  assert.deepEqual(flagStatesReachingTargets(successors, firstIsTarget), [
    true,
    false,
    false,
    true,
    true,
  ]);
});

test("listPermutations lists all n! distinct orders", () => {
  const three = listPermutations([0, 1, 2]).map((order) => order.join(""));
  assert.deepEqual(three, ["012", "021", "102", "120", "201", "210"]);
  assert.equal(new Set(listPermutations([0, 1, 2, 3, 4]).map(String)).size, 120);
});
