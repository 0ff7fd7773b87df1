/** Shared by any-state.test.ts and any-state.slow.test.ts. */

import { buildModel } from "#checker/plan/options/setup.ts";
import { Limits } from "#checker/explore/limits.ts";
import { proveFromAnyState } from "#checker/methods/proofs/any-state/prove.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { findProofFailure } from "#test/support/proofs.ts";

export async function findFailure(variant: string, members = 3, step = stepNodeUnfrozen) {
  const setup = buildModel(variant, { members });
  const rules = resolveSetupRules(setup);
  return await findProofFailure(proveFromAnyState({ rules, step }, new Limits()));
}
