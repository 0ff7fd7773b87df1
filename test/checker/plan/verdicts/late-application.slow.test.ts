/** Compares reduced and unreduced searches of scenarios in which a server is behind in applying its log. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { describePromotion } from "./late-application.support.ts";
import { createReducedVsUnreducedOracle, oraclePropertyGroups } from "./oracles.ts";

const scenarios = [
  describePromotion({ applied: 1 }),
  describePromotion({ commit: 1 }, { applied: 1 }),
  describePromotion({}, { condition: "down" }, { role: "leader", applied: 1 }),
  { ...describePromotion({ commit: 1 }), appliesLate: true } as const,
];

test.for(["safety", "progress"] as const)(
  "with late application, the reductions do not change the results of %s",
  async (name) => {
    const group = oraclePropertyGroups[name];
    const off = { ...group.off, termNormalization: false };
    const compare = createReducedVsUnreducedOracle({ ...group, off }, 20_000);
    for (const scenario of scenarios)
      assert.ok((await compare({ variant: "etcd-3.6", scenario })) >= 4);
  },
);
