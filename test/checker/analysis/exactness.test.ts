/** Tests that recovery time distributions are either exact or marked as approximate. */

import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";

import { areOddsExact, computeRecoveryTimeOdds } from "../../../checker/check/odds.ts";
import { buildModelSetup } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ScenarioFile } from "../../../traces/format/documents.ts";
import { fastTest, slowTest } from "../../support/suite.ts";
import { runQuorate } from "../commands/in-process.ts";
import {
  computeMaxSamplingError,
  computeKsDistance,
  sampleRecoveryTicks,
} from "../verdicts/sample-recovery.ts";

fastTest("the odds command rejects a scenario that allows faults", async () => {
  for (const [scenario, fault] of [
    ["leader-crash", /crashes/],
    ["partition", /partitions/],
    ["replace-dead-member", /membership changes/],
  ] as const) {
    const { code, err } = await runQuorate("odds", "etcd-3.5", "--scenario", scenario);
    assert.equal(code, 2);
    assert.match(err, fault);
  }
  assert.equal(
    (
      await runQuorate(
        "odds",
        "etcd-3.5",
        "--scenario",
        "bootstrap",
        "--crashes",
        "0",
        "--restarts",
        "0",
      )
    ).code,
    0,
  );
});

fastTest("after the leader's crash, the next election takes at least one timeout", () => {
  const scenario = fileURLToPath(
    new URL("../../../checker/examples/leader-down.json", import.meta.url),
  );
  const odds = computeRecoveryTimeOdds(buildModelSetup("etcd-3.5", { scenario, electionTick: 3 }));
  assert.ok(areOddsExact(odds));
  assert.equal(odds.distribution[0]?.[0], 3);
});

fastTest(
  "the odds command marks an inexact result as approximate and exits with code 3",
  async () => {
    const { code, out } = await runQuorate("odds", "etcd-3.5", "--scenario", "figure-8");
    assert.equal(code, 3);
    assert.match(out, /approximate probability that .* is ~0 %\.\n {2}The result is not exact\. /);
    assert.match(out, /^seconds +~0\.00/m);
  },
);

slowTest(
  "the distribution is exact with oneEntryPerAppend and differs from the one with batched appends",
  () => {
    // The leader steps down while the first member is still catching up. That member then votes for
    // the rejoining member, unless one batched append has already brought it up to date.
    const setupWith = (oneEntryPerAppend: boolean): ModelSetup => {
      const withLog = (last: number) => ({ term: 7, log: [{ term: 7, last }], commit: 15 });
      const scenario: ScenarioFile = {
        format: "quorate-scenario",
        version: 2,
        name: "rejoin-ahead",
        extends: "rejoin",
        oneEntryPerAppend,
        cluster: [
          { ...withLog(15), name: "mn-0" },
          { ...withLog(20), name: "sn-2", role: "leader" },
          { ...withLog(18), name: "mn-1", condition: "restarted", term: 8, vote: "mn-1" },
        ],
      };
      return buildModelSetup("etcd-3.5", { scenario, electionTick: 3 });
    };
    const [single, batched] = [
      computeRecoveryTimeOdds(setupWith(true)),
      computeRecoveryTimeOdds(setupWith(false)),
    ];
    assert.ok(areOddsExact(single));
    const runs = 300;
    const sample = sampleRecoveryTicks(setupWith(true), { runs, seed: 1, patience: 1 });
    assert.ok(computeKsDistance(sample, single.distribution) < computeMaxSamplingError(runs, 200));
    assert.ok(computeKsDistance(sample, batched.distribution) > computeMaxSamplingError(runs, 200));
  },
);
