/** A bound of the search never makes a proof of what it hides. */

import assert from "node:assert/strict";
import test from "node:test";

import { evaluate } from "../../../checker/check/evaluate.ts";
import { silentRun } from "../../../checker/check/search-context.ts";
import { setupOf } from "../../../checker/check/setup.ts";
import { noLimits } from "../../../checker/explore/explore.ts";
import { propertyNamed } from "../../../checker/properties/properties.ts";
import { mutants } from "../../../model/cluster/variants.ts";
import type { ConfigOverrides } from "../../../model/cluster/config.ts";
import { isDeep } from "../../support/deep.ts";

const shrunk: readonly ConfigOverrides[] = [
  { maxCampaigns: 0 },
  { maxCampaigns: 1 },
  { capacity: 1 },
  { termNormalization: false, maxCampaigns: 1 },
];

for (const mutant of mutants) {
  test(`${mutant.name} holds under no bound that refused a step`, async () => {
    const property = propertyNamed(mutant.caughtBy);
    assert.ok(property !== null);
    for (const regime of shrunk) {
      const question = setupOf(mutant, { budgets: {}, regime: { countedStepDowns: 1, ...regime } });
      const run = silentRun({ ...noLimits, statesMax: isDeep ? 60_000 : 8_000 });
      const { evaluated, exploration } = await evaluate(question, [property], false, run);
      const told = `${JSON.stringify(regime)}: ${exploration.states} states`;
      assert.notEqual(evaluated[0]?.result.verdict, "holds", told);
    }
  });
}
