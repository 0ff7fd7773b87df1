/** Shared by absent-member.test.ts and absent-member.slow.test.ts. */

import { verifyAbsentMemberCannotDisrupt } from "#checker/methods/proofs/absent-member/absent-member.ts";
import type { ModelOptions } from "#checker/api.ts";
import { resolveModelOptions } from "#checker/plan/options/setup.ts";
import { tryProof } from "#test/support/proofs.ts";
import { Limits } from "#checker/explore/limits.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";

export const partition = (variant: string, options: ModelOptions = {}): ModelSetup =>
  resolveModelOptions(variant, {
    scenario: "partition",
    electionTick: 3,
    noReduction: ["term-normalization"],
    ...options,
  });

export const verify = (setup: ModelSetup, maxStates = Infinity) =>
  tryProof(verifyAbsentMemberCannotDisrupt(setup, new Limits({ maxStates })));
