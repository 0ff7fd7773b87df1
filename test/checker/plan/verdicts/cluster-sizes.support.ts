/** Shared by cluster-sizes.test.ts and cluster-sizes.slow.test.ts. */

import assert from "node:assert/strict";

import type { RandomModelConfig } from "#test/support/random-config.ts";
import { createReducedVsUnreducedOracle, oraclePropertyGroups } from "./oracles.ts";

export async function compareWithUnreduced(
  variant: string,
  base: string,
  members: number,
): Promise<void> {
  const config: RandomModelConfig = {
    variant,
    members,
    electionTick: members === 2 ? 3 : 2,
    scenario: { format: "quorate-scenario", version: 2, name: "sized", extends: base },
  };
  // Without reductions, the progress properties of four members need millions of states.
  const { safety, progress } = oraclePropertyGroups;
  for (const group of members === 2 ? [safety, progress] : [safety])
    assert.ok((await createReducedVsUnreducedOracle(group, 12_000)(config)) > 0, base);
}
