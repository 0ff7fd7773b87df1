/** Tests that recovery time distributions are either exact or marked as approximate. */

import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { areOddsExact, buildModelSetup } from "../../../support/model.ts";
import { computeRecoveryTimeOdds } from "../../../../checker/methods/probability/recovery-time.ts";
import { runQuorate } from "../../cli/in-process.ts";

const checkRecovery = (options: string) =>
  runQuorate("check", "etcd-3.5", "--property", "RecoveryTime:3s", ...options.split(" "));

test("RecoveryTime rejects faults and networks that have no probabilities", async () => {
  for (const [options, problem] of [
    ["--scenario leader-crash", /crashes/],
    ["--scenario partition", /partitions/],
    ["--scenario replace-dead-member", /membership changes/],
    ["--loss 1", /synchronous network, without .*--loss/],
    ["--delay 0", /synchronous network, without --delay/],
    ["--max-campaigns 2", /without .*--max-campaigns/],
  ] as const) {
    const { code, err } = await checkRecovery(options);
    assert.equal(code, 2);
    assert.match(err, problem);
  }
  assert.equal((await checkRecovery("--scenario bootstrap --crashes 0 --restarts 0")).code, 0);
});

test("after the leader's crash, the next election takes at least one timeout", () => {
  const scenario = fileURLToPath(
    new URL("../../../../checker/examples/leader-down.json", import.meta.url),
  );
  const odds = computeRecoveryTimeOdds(buildModelSetup("etcd-3.5", { scenario, electionTick: 3 }));
  assert.ok(areOddsExact(odds));
  assert.equal(odds.distribution[0]?.[0], 3);
});

test("an inexact distribution is marked as approximate, and its verdict is unknown", async () => {
  const { code, out } = await checkRecovery("--scenario figure-8");
  assert.equal(code, 3);
  assert.match(out, /^RecoveryTime:3s +figure-8, sync +unknown {2}/m);
  assert.match(out, /takes at least 3 s is ~0 %\./);
  assert.match(out, /^seconds +~0\.00/m);
});

test("RecoveryTime is violated if the cluster may never have a stable leader", async () => {
  const { code, out } = await checkRecovery("--election-tick 2 --broken 1--2,1--3,2--3");
  assert.equal(code, 1);
  assert.match(out, /the probability that no leader becomes stable is 100\.0 %/);
});
