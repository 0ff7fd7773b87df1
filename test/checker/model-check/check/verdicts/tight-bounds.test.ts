/**
 * Tests that a mutant (a variant with a deliberate bug) never gets the verdict "holds", even if a
 * bound prevents the search from reaching its violation.
 */

import { expect } from "vitest";

import { searchInvariants } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { searchWithModuleSafeguards } from "#checker/core/exhaustive/module-safeguards.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { findInvariant } from "#checker/core/properties/properties.ts";
import { mutantVariants } from "#checker/model-check/modules/mutants.ts";
import type { SearchConfigOverrides } from "#model/cluster/config.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { extendedTest } from "#test/support/suite.ts";

const tightBounds: readonly SearchConfigOverrides[] = [
  { maxCampaigns: 0 },
  { maxCampaigns: 1 },
  { capacity: 1 },
  { termNormalization: false, maxCampaigns: 1 },
];

const maxStates = 20_000;

for (const mutant of mutantVariants) {
  extendedTest(
    `the invariant that ${mutant.name} violates is never reported as holding under a tight bound`,
    async () => {
      const property = findInvariant(mutant.caughtBy);
      expect.assert(property !== null);
      for (const searchConfig of tightBounds) {
        const setup = buildModelSetup(mutant.name, {
          scenario: mutant.scenario,
          searchConfig: { countedStepDowns: 1, ...searchConfig },
        });
        const run = new Limits({
          maxStates,
        });
        const { findings, searches } = await searchWithModuleSafeguards(setup, (model) =>
          searchInvariants({ setup: model, properties: [property], limits: run }),
        );
        const label = `${JSON.stringify(searchConfig)}: ${searches[0]!.states} states`;
        expect(findings[0]!.verdict, label).not.toBe("holds");
      }
    },
  );
}
