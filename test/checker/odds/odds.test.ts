import assert from "node:assert/strict";
import test from "node:test";

import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import { computeOdds, permutations } from "../../../checker/check/odds.ts";
import type { OddsOptions } from "../../../checker/check/odds.ts";
import { runOddsCommand } from "../../../checker/commands/odds.ts";
import type { OddsCommandOptions } from "../../../checker/commands/odds.ts";
import {
  computeTailProbability,
  flagStatesReachingTargets,
  computeLastElectionDistribution,
  computeMeanTicks,
  computeQuantileTicks,
  secondsToTicks,
} from "../../../checker/analysis/markov/distribution.ts";
import type {
  MarkovChain,
  TickDistribution,
  LastElectionDistribution,
  MarkovTransition,
} from "../../../checker/analysis/markov/distribution.ts";
import { createMarkovChainBuilder } from "../../../checker/analysis/markov/chain.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import { zeroFaultBudgets } from "../../../model/cluster/config.ts";
import { crashMember } from "../../../model/cluster/member-transition.ts";
import { etcdVariants } from "../../../model/cluster/variants.ts";
import type { RecoveryTimeOdds } from "../../../traces/schema/documents.ts";
import { parseDocument } from "../../../traces/schema/read.ts";
import { slowTest } from "../../support/suite.ts";

function asked(
  variant: string,
  scenario: string,
  electionTick: number,
  more: OddsOptions = {},
): RecoveryTimeOdds {
  const question = resolveSetup(variant, { scenario, electionTick, budgets: zeroFaultBudgets });
  return computeOdds(question, more);
}

const total = ({
  distribution,
  truncatedProbability,
  neverStableProbability = 0,
}: RecoveryTimeOdds): number =>
  distribution.reduce((sum, [, probability]) => sum + probability, 0) +
  truncatedProbability +
  neverStableProbability;

const near = (found: number, expected: number, about: string): void => {
  assert.ok(Math.abs(found - expected) < 1e-9, `${about}: ${found} is not ${expected}`);
};

test("the probabilities of every variant add up to 1, and every cluster becomes stable", () => {
  for (const { name } of etcdVariants) {
    const odds = asked(name, "rejoin", 2);
    near(total(odds), 1, name);
    assert.ok(odds.truncatedProbability < 1e-9, name);
    assert.equal(odds.neverStableProbability, 0, name);
    assert.ok(odds.meanTicks !== null && odds.meanTicks > 0, name);
  }
});

test("a new cluster's election time is the minimum of three timeouts", () => {
  const electionTick = 4;
  const odds = asked("etcd-3.4", "bootstrap", electionTick);
  const { distribution, expectedCampaigns, expectedStepDowns } = odds;
  const noneBefore = (ticks: number): number => ((2 * electionTick - ticks) / electionTick) ** 3;
  assert.deepEqual(
    distribution.map(([ticks]) => ticks),
    [4, 5, 6, 7],
  );
  for (const [ticks, probability] of distribution) {
    near(probability, noneBefore(ticks) - noneBefore(ticks + 1), `${ticks} ticks`);
  }
  assert.ok(expectedCampaigns !== null && expectedStepDowns !== null);
  near(expectedCampaigns, 1, "campaigns");
  near(expectedStepDowns, 0, "depositions");
});

test("a cluster that is stable from the start takes no time", () => {
  const odds = asked("etcd-3.1.4", "partition", 5);
  assert.deepEqual(odds.distribution, [[0, 1]]);
  assert.deepEqual([odds.meanTicks, odds.p99Ticks, odds.expectedCampaigns], [0, 0, 0]);
});

test("a cluster without a quorum never stabilizes, and nothing is truncated", () => {
  const question = resolveSetup("etcd-3.4+prevote", {
    electionTick: 3,
    budgets: {},
    searchConfig: {},
  });
  const searchConfig = overrideSearchConfig(question.searchConfig, { skew: "async", por: false });
  const cluster = createCluster({ ...question, searchConfig });
  const [{ localStates, shared }] = cluster.initial;
  const lost = localStates.map((member, processIndex) =>
    processIndex === 0 ? member : crashMember(member),
  );
  const rounds = createMarkovChainBuilder(
    { ...cluster, initial: [{ localStates: lost, shared }] },
    1000,
  );
  const { neverStableProbability, truncatedProbability, distribution } =
    computeLastElectionDistribution(rounds.build([0, 1, 2]));
  assert.deepEqual([neverStableProbability, truncatedProbability, distribution], [1, 0, []]);
});

test("reports no mean when the state limit truncates the chain", () => {
  const odds = asked("etcd-3.4", "rejoin", 2, { maxStates: 2 });
  assert.ok(odds.truncatedProbability > 0.5);
  assert.equal(odds.neverStableProbability, 0);
  assert.deepEqual([odds.meanTicks, odds.p99Ticks, odds.expectedCampaigns], [null, null, null]);
  near(total(odds), 1, "with what is cut off");
});

function printed(options: Partial<OddsCommandOptions>): {
  readonly text: string;
  readonly exit: number;
} {
  const lines: string[] = [];
  const exit = runOddsCommand(
    "etcd-3.1.4",
    { electionTick: 3, atLeast: [], format: "text", ...options },
    (line) => lines.push(line),
  );
  return { text: lines.join("\n"), exit };
}

test("the text answers first and fits on a screen", () => {
  const { text, exit } = printed({ atLeast: [3, 13] });
  const lines = text.split("\n");
  assert.equal(exit, 0);
  assert.equal(
    lines[0],
    "etcd-3.1.4, rejoin, synchronous network, heartbeat 300 ms, timeout 900 ms",
  );
  assert.match(lines[1] ?? "", /^ {2}3 s or more has probability \d+\.\d+ % \(1 in \d+/);
  assert.match(lines[2] ?? "", /^ {2}13 s or more has probability /);
  assert.ok(lines.length <= 36, `${lines.length} lines`);
  for (const line of lines) assert.ok(line.length <= 100, line);
});

test("reports truncation and exits with 3", () => {
  const { text, exit } = printed({ maxStates: 5 });
  assert.equal(exit, 3);
  assert.match(text, /has probability at most /);
  assert.match(text, /cut off: \d/);
});

test("the document fits its schema, and the same question gives the same bytes", () => {
  const [one, other] = [printed({ format: "json" }), printed({ format: "json" })];
  assert.equal(one.text, other.text);
  const read = parseDocument("quorate-odds", one.text);
  assert.ok(read.ok);
  assert.deepEqual(
    read.value.atLeast?.map(({ seconds, ticks }) => [seconds, ticks]),
    [[13, 44]],
  );
});

test("quantiles and tails are those of the distribution, or null where they are not known", () => {
  const pairs: TickDistribution["pairs"] = [
    [1, 0.25],
    [2, 0.25],
    [5, 0.4],
  ];
  const whole = {
    pairs: [...pairs, [9, 0.1] as const],
    neverStableProbability: 0,
    truncatedProbability: 0,
  };
  assert.deepEqual(
    [0.25, 0.5, 0.9, 0.99].map((share) => computeQuantileTicks(whole, share)),
    [1, 2, 5, 9],
  );
  near(computeMeanTicks(whole) ?? NaN, 0.25 + 0.5 + 2 + 0.9, "meanTicks");
  near(computeTailProbability(whole, 5), 0.5, "5 or more");
  near(computeTailProbability(whole, 10), 0, "10 or more");
  const never = { pairs, neverStableProbability: 0.1, truncatedProbability: 0 };
  assert.deepEqual(
    [0.9, 0.99].map((share) => computeQuantileTicks(never, share)),
    [5, null],
  );
  assert.equal(computeMeanTicks(never), null);
  near(computeTailProbability(never, 6), 0.1, "what never ends takes any time");
  const cut = { pairs, neverStableProbability: 0, truncatedProbability: 0.1 };
  assert.deepEqual(
    [0.2, 0.45, 0.95].map((share) => computeQuantileTicks(cut, share)),
    [1, 2, null],
  );
  assert.equal(secondsToTicks(13, 300), 44);
  assert.equal(secondsToTicks(1.5, 300), 5);
});

slowTest("scales to a long timeout within the reported error", () => {
  const told = asked("etcd-3.4+prevote", "rejoin", 30);
  const exact = asked("etcd-3.4+prevote", "rejoin", 30, { maxStates: 1_000_000 });
  assert.match(
    told.approximations?.[0] ?? "",
    /^Scaled up from an election timeout of 12 ticks: .* 2\.7 % and 3 ticks\./,
  );
  assert.deepEqual(exact.approximations, []);
  for (const name of ["meanTicks", "p99Ticks"] as const) {
    const [off, from] = [told[name] ?? 0, exact[name] ?? 0];
    assert.ok(Math.abs(off - from) <= 3 + 0.027 * from, `${name}: ${off} for ${from}`);
  }
  assert.ok(Math.abs(total(told) - 1) < 1e-9);
});

const to = (state: number, probability: number, hasEvent: boolean, gain = 0): MarkovTransition => ({
  to: state,
  probability,
  elections: hasEvent ? 1 : 0,
  campaigns: gain,
  stepDowns: 0,
});

const isNear = (found: number | undefined, expected: number): void => {
  assert.ok(Math.abs((found ?? NaN) - expected) < 1e-9, `${found} is not ${expected}`);
};

function addsUp({
  distribution,
  neverStableProbability,
  truncatedProbability,
}: LastElectionDistribution): void {
  isNear(
    distribution.reduce((sum, part) => sum + part, 0) +
      neverStableProbability +
      truncatedProbability,
    1,
  );
}

const meanRound = ({ distribution }: LastElectionDistribution): number =>
  distribution.reduce((sum, probability, round) => sum + round * probability, 0);

test("a geometric wait has its distribution, mean and expected gains", () => {
  const chance = 0.2;
  const chain: MarkovChain = {
    initial: 0,
    transitions: [[to(1, chance, true, 1), to(0, 1 - chance, false, 1)], []],
    isGoal: [false, true],
  };
  const found = computeLastElectionDistribution(chain);
  for (const round of [1, 2, 7, 40]) {
    isNear(found.distribution[round], (1 - chance) ** (round - 1) * chance);
  }
  isNear(meanRound(found), 1 / chance);
  isNear(found.campaigns, 1 / chance);
  assert.ok(found.truncatedProbability < 1e-12 && found.neverStableProbability === 0);
  addsUp(found);
});

/** Fortunes 0 … `most`, a step up or down with equal chances; each step is an event. */
function gamble(start: number, most: number, isRuinGoal: boolean): MarkovChain {
  const fortunes = Array.from({ length: most + 1 }, (_, at) => at);
  const isEnd = (fortune: number): boolean => fortune === 0 || fortune === most;
  return {
    initial: start,
    transitions: fortunes.map((fortune) =>
      isEnd(fortune)
        ? [to(fortune, 1, false)]
        : [to(fortune - 1, 0.5, true, fortune === 1 ? 1 : 0), to(fortune + 1, 0.5, true)],
    ),
    isGoal: fortunes.map((fortune) => (fortune === 0 && isRuinGoal) || fortune === most),
  };
}

test("matches the closed form of the gambler's ruin", () => {
  for (const [start, most] of [
    [1, 2],
    [3, 7],
    [5, 8],
  ] as const) {
    const found = computeLastElectionDistribution(gamble(start, most, true));
    isNear(found.campaigns, 1 - start / most);
    isNear(meanRound(found), start * (most - start));
    addsUp(found);
  }
});

test("an absorbing non-goal state counts as never stable", () => {
  const found = computeLastElectionDistribution(gamble(3, 7, false));
  isNear(found.neverStableProbability, 1 - 3 / 7);
  isNear(
    found.distribution.reduce((sum, part) => sum + part, 0),
    3 / 7,
  );
  assert.ok(found.truncatedProbability < 1e-12);
  addsUp(found);
});

test("an event some rounds before the end counts in its own round, if it was the last", () => {
  // From 0 the event always happens; from 1 the end comes, or nothing, or all begins anew: in one
  // of two cases the event was the last.
  const chain: MarkovChain = {
    initial: 0,
    transitions: [
      [to(1, 1, true)],
      [to(2, 0.25, false), to(1, 0.5, false), to(0, 0.25, false)],
      [],
    ],
    isGoal: [false, false, true],
  };
  const found = computeLastElectionDistribution(chain);
  isNear(found.distribution[1], 0.5);
  isNear(found.distribution[2], 0);
  isNear(found.distribution[3], 0.25 * 0.5);
  isNear(found.distribution[4], 0.5 * 0.25 * 0.5);
  addsUp(found);
});

test("a start from which nothing is left to happen takes no round", () => {
  const chain: MarkovChain = { initial: 0, transitions: [[to(0, 1, false)]], isGoal: [true] };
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
    transitions: [[to(1, 0.75, true), to(2, 0.25, true)], [], []],
    isGoal: [false, true, false],
  };
  const found = computeLastElectionDistribution(chain);
  assert.deepEqual(found.distribution, [0, 0.75]);
  assert.deepEqual([found.truncatedProbability, found.neverStableProbability], [0.25, 0]);
});

test("probabilities that do not add up to 1 are an error", () => {
  const chain: MarkovChain = {
    initial: 0,
    transitions: [[to(1, 0.75, true)], []],
    isGoal: [false, true],
  };
  assert.throws(() => computeLastElectionDistribution(chain), /add up to 0.75, not to 1/);
});

test("a state reaches what it leads to, and nothing else", () => {
  const successors = [[1], [2], [2], [4], [3, 0]].map((each) => each.map((one) => ({ to: one })));
  const edgeLabels = [false, false, true, false, false];
  assert.deepEqual(flagStatesReachingTargets(successors, edgeLabels), [
    true,
    true,
    true,
    true,
    true,
  ]);
  const first = [true, false, false, false, false];
  assert.deepEqual(flagStatesReachingTargets(successors, first), [true, false, false, true, true]);
});

test("there are n! orders, all different", () => {
  const three = permutations([0, 1, 2]).map((order) => order.join(""));
  assert.deepEqual(three, ["012", "021", "102", "120", "201", "210"]);
  assert.equal(new Set(permutations([0, 1, 2, 3, 4]).map(String)).size, 120);
});
