/** Compares each state-space reduction with the unreduced search on random model setups. */

import assert from "node:assert/strict";
import test from "node:test";

import { buildModelSetup } from "../../support/model.ts";
import { zeroFaultBudgets } from "../../../model/cluster/budgets.ts";
import { withSearchOverrides } from "../../support/random-config.ts";
import { properties, summarizeSearch, testRandomSetups } from "./random-reductions.support.ts";

test("term normalization preserves violation depths for a mutant that truncates committed entries", async () => {
  const setup = buildModelSetup("mutant:truncates-committed-entries", {
    scenario: "figure-8",
    budgets: { ...zeroFaultBudgets, transfers: 1 },
    searchConfig: { delay: "sync", maxCampaigns: 1, por: false },
  });
  const actual = await summarizeSearch(setup, 4000);
  assert.equal(
    actual.depths[properties.findIndex(({ name }) => name === "CommittedEntriesSurvive")],
    2,
  );
  assert.deepEqual(
    actual.depths,
    (await summarizeSearch(withSearchOverrides(setup, { termNormalization: false }), 4000)).depths,
  );
});

testRandomSetups({ runsFactor: 1, stateLimit: 150 });
