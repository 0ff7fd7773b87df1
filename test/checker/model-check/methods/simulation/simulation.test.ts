/** Compares the simulation with exact values and with published ones. All seeds are fixed. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { range, sumBy } from "es-toolkit";
import { expect, test } from "vitest";

import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import type { Estimate } from "#checker/core/findings/recovery-estimate.ts";
import { computeMaxSamplingError } from "#test/checker/model-check/check/verdicts/sample-recovery.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { slowTest } from "#test/support/suite.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";
import { simulateRecovery } from "./simulate.support.ts";

/** Allows twice the 95 % interval, which a correct estimate exceeds for one seed in a thousand. */
function assertCovers(estimate: Estimate | null | undefined, expected: number, slack = 1e-9): void {
  const { value, low, high } = estimate ?? expect.fail("there is no estimate");
  const isCovered = 2 * low - value - slack <= expected && expected <= 2 * high - value + slack;
  expect(isCovered, `${JSON.stringify(estimate)} does not cover ${expected}`).toBe(true);
}

/** Returns a cluster whose last member is down, and whose others have just lost it as leader. */
const createLeaderless = (members: number, tickMs: number): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  name: "leaderless",
  extends: "rejoin",
  tickMs,
  electionTick: 10,
  cluster: range(members).map((i) => ({
    name: `m${i}`,
    term: 7,
    log: [{ term: 7, last: 20 }],
    commit: 20,
    ...(i === members - 1 && { condition: "down" }),
  })),
});

type Distribution = readonly (readonly [ticks: number, probability: number])[];

const computeTail = (distribution: Distribution, minTicks: number): number =>
  sumBy(distribution, ([ticks, probability]) => (ticks >= minTicks ? probability : 0));

const { cases } = JSON.parse(
  readFileSync(join(repositoryRoot, "test/golden/recovery-times.json"), "utf8"),
) as {
  cases: {
    config: ModelOptions & { variant: string };
    campaigns: number;
    stepDowns: number;
    distribution: Distribution;
  }[];
};

for (const [i, { config, campaigns, stepDowns, distribution }] of cases.entries()) {
  test(`without latency, case ${i + 1} (${config.variant}) has the exact distribution of a Markov chain`, async () => {
    const { variant, scenario, ...options } = config;
    const locate = (name: string) => (name.includes("/") ? join(repositoryRoot, name) : name);
    const setup = buildModel(locate(variant), {
      ...options,
      scenario: typeof scenario === "string" ? locate(scenario) : (scenario ?? "rejoin"),
    });
    const [runs, tailTicks] = [2000, 30];
    const atLeastMs = tailTicks * setup.scenario.tickMs;
    const found = await simulateRecovery(setup, { runs, atLeastMs });
    for (const ticks of range(50)) {
      const distance = computeTail(found.distribution, ticks) - computeTail(distribution, ticks);
      expect(Math.abs(distance), `${ticks} ticks`).toBeLessThan(
        computeMaxSamplingError(runs, 1000),
      );
    }
    assertCovers(found.atLeast[0]?.chance, computeTail(distribution, tailTicks + 1));
    assertCovers(found.campaigns, campaigns);
    assertCovers(found.stepDowns, stepDowns);
  });
}

test("the interval allows for split votes that are too rare for the sample", async () => {
  const setup = buildModel("raft-basic", { scenario: createLeaderless(5, 100) });
  for (const seed of range(5)) {
    const options = { runs: 500, latency: [10, 10], atLeastMs: 1920, seed } as const;
    expect((await simulateRecovery(setup, options)).atLeast[0]!.chance.high).toBeGreaterThan(
      0.0006,
    );
  }
});

const bootstrap = { scenario: "bootstrap", heartbeatInterval: 300 };

test("a new cluster elects a leader one round trip after the first of three timeouts", async () => {
  // Timeouts are uniform between 1.2 s and 2.7 s, so a quarter of that range passes on average.
  const setup = buildModel("etcd-3.4", { ...bootstrap, electionTick: 5 });
  const { meanMs, medianMs } = await simulateRecovery(setup, { runs: 2000, latency: [10, 10] });
  assertCovers(meanMs, 1200 + 1500 / 4 + 20);
  assertCovers(medianMs, 1200 + 1500 * (1 - Math.cbrt(0.5)) + 20);
});

test("after a leader's crash, PreVote costs a round trip", async () => {
  // In most runs, the first member to time out wins.
  const scenario = createLeaderless(3, 100);
  const simulate = (preVote: boolean) =>
    simulateRecovery(buildModel("etcd-3.5", { scenario, preVote }), {
      runs: 2000,
      latency: [40, 40],
    });
  const [without, withPreVote] = [await simulate(false), await simulate(true)];
  const costMs = withPreVote.medianMs!.value - without.medianMs!.value;
  expect(costMs > 40 && costMs < 120, `${costMs} ms`).toBe(true);
});

slowTest("the confidence intervals cover the exact values for most seeds", async () => {
  // The first of three timeouts is uniform between 0.3 s and 0.9 s.
  const setup = buildModel("etcd-3.4", { ...bootstrap, electionTick: 2 });
  const exact = [450, 300 + 600 * (1 - Math.cbrt(0.1)), 1 / 27];
  const misses = [0, 0, 0];
  for (const seed of range(50)) {
    const found = await simulateRecovery(setup, { runs: 300, atLeastMs: 700, seed });
    for (const [i, estimate] of [found.meanMs!, found.p90Ms!, found.atLeast[0]!.chance].entries())
      misses[i]! += Number(exact[i]! < estimate.low || exact[i]! > estimate.high);
  }
  expect(Math.max(...misses), `misses in 50 samples: ${misses.join()}`).toBeLessThanOrEqual(7);
});

test("works for two and for seven members", async () => {
  for (const members of [2, 7]) {
    const setup = buildModel("etcd-3.5", { ...bootstrap, members, electionTick: 3 });
    const { meanMs } = await simulateRecovery(setup, { runs: 200 });
    assertCovers(meanMs, 600 + 900 / (members + 1));
  }
});

test("a leader stays stable beside a member that cannot reach it", async () => {
  const setup = buildModel("etcd-3.4", { scenario: "leader-crash", broken: ["mn-0--sn-2"] });
  const { distribution, meanMs } = await simulateRecovery(setup, { runs: 20 });
  expect([distribution.map(([ticks]) => ticks), meanMs?.high]).toStrictEqual([[0], 0]);
});

slowTest("votes split as often as in chapter 9 of Ongaro's dissertation", async () => {
  // Four of five members are up, and timeouts range over 1 s. The latency is fixed. A recovery takes
  // longer than the longest timeout and a round trip exactly if its first term elects nobody.
  const setup = buildModel("raft-basic", { scenario: createLeaderless(5, 100) });
  for (const [latencyMs, rate, runs] of [
    [10, 0.0006, 10_000],
    [100, 0.052, 3000],
    [200, 0.181, 3000],
  ] as const) {
    const atLeastMs = 1900 + 2 * latencyMs;
    const found = await simulateRecovery(setup, {
      runs,
      latency: [latencyMs, latencyMs],
      atLeastMs,
    });
    assertCovers(found.atLeast[0]?.chance, rate);
  }
});

slowTest("a run that ends once the leader is followed has the result of a longer one", async () => {
  // This is the highest latency at which runs end early. An unused field disables that.
  const setup = buildModel("etcd-3.4", { electionTick: 4 });
  const patient = { ...setup, scenario: { ...setup.scenario, broken: [] } };
  for (const seed of range(1, 4)) {
    const options = { runs: 300, latency: [100, 300], seed } as const;
    const { meanMs } = await simulateRecovery(patient, options);
    const { value, high } = meanMs!;
    assertCovers((await simulateRecovery(setup, options)).meanMs, value, high - value);
  }
});
