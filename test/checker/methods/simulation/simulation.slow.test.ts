/** The slow cases of simulation.test.ts. */

import { range } from "es-toolkit";
import { test } from "vitest";

import { buildModel } from "#checker/plan/options/setup.ts";
import { simulateRecovery } from "./simulate.support.ts";
import { assertCovers, createLeaderless } from "./simulation.support.ts";

test("votes split as often as in chapter 9 of Ongaro's dissertation", async () => {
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

test("a run that ends once the leader is followed has the result of a longer one", async () => {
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
