/** Tests that all commands use the same network model and describe it consistently. */

import assert from "node:assert/strict";
import test from "node:test";

import { describeNetworkModel } from "../../../checker/check/describe-network.ts";
import { defaultSearchConfig, overrideSearchConfig } from "../../../model/cluster/config.ts";
import { runQuorate } from "../commands/in-process.ts";

test("the check, compare and odds commands use the same default network and report consistent results", async () => {
  const variant = "etcd-3.4+prevote";
  const shared = "synchronous network, heartbeat 300 ms, timeout 1500 ms";
  const checked = await runQuorate(
    "check",
    variant,
    "--property",
    "EventuallyStableLeader,TimeToStableLeader",
    "--quiet",
  );
  const compared = await runQuorate("compare", variant, "--quiet");
  const odds = await runQuorate("odds", variant);
  const firstLineOf = ({ out }: typeof odds): string => out.split("\n")[0] ?? "";
  assert.match(checked.out, /^Network +synchronous /m);
  assert.equal(firstLineOf(compared), `Scenario rejoin, ${shared}`);
  assert.equal(firstLineOf(odds), `${variant}, rejoin, ${shared}`);
  assert.match(checked.out, /EventuallyStableLeader +holds\n/);
  assert.match(checked.out, /TimeToStableLeader +holds +at most 10 ticks\n/);
  assert.match(compared.out, /recovery, worst \(s\) +3\.0\nEventuallyStableLeader +holds\n/);
});

test("each network has a distinct description", () => {
  const delays = (["sync", "async", 0, 1, 2] as const).map((delay) => ({ delay }));
  const descriptions = delays.flatMap((delay) =>
    [{}, { order: "any" }, { loss: 1 }, { dup: 1 }, { skew: 2 }, { skew: "async" }].map(
      (overrides) =>
        describeNetworkModel(
          overrideSearchConfig(defaultSearchConfig, { ...delay, ...(overrides as object) }),
        ),
    ),
  );
  assert.equal(new Set(descriptions).size, descriptions.length);
});
