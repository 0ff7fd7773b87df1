/** Tests that reports tell networks apart. */

import assert from "node:assert/strict";
import test from "node:test";

import { defaultSearchConfig, overrideSearchConfig } from "../../../model/cluster/config.ts";
import { describeNetworkModel } from "../../../checker/histories/describe-network.ts";
import { nameScope } from "../../../checker/check/assumptions.ts";
import { buildModel } from "../../../checker/check/setup.ts";

test("each network has a distinct description", () => {
  const delays = (["sync", "async", 0, 1, 2] as const).map((delay) => ({ delay }));
  const configs = delays.flatMap((delay) =>
    [{}, { order: "any" }, { loss: 1 }, { dup: 1 }, { skew: 2 }, { skew: "async" }].map(
      (overrides) =>
        overrideSearchConfig(defaultSearchConfig, { ...delay, ...(overrides as object) }),
    ),
  );
  assert.equal(new Set(configs.map(describeNetworkModel)).size, configs.length);
  const setup = buildModel("etcd-3.4");
  const scopes = configs.map((searchConfig) =>
    nameScope({ setup: { ...setup, searchConfig }, anyNetwork: null, properties: [] }),
  );
  assert.equal(new Set(scopes).size, configs.length);
});
