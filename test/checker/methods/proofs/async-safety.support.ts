/** Shared by async-safety.test.ts and async-safety.slow.test.ts. */

import { resolvePlan } from "#checker/plan/plan.ts";
import { Limits } from "#checker/explore/limits.ts";
import {
  checkAsyncSafety,
  type AsyncSafetyRequest,
  type AsyncSafetyOutcome,
} from "#checker/methods/proofs/any-network/async-safety.ts";
import { safetyProperties } from "#checker/properties/properties.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";

export const createAsyncNetworkSetup = (variant: Parameters<typeof resolvePlan>[0]) =>
  resolvePlan(variant, {})[0]!.setup;

export const isVerified = ({
  frontier,
  suspected,
  brokenAssumption,
}: AsyncSafetyOutcome): boolean =>
  frontier === 0 && suspected.length === 0 && brokenAssumption === null;

export function search(request: Partial<AsyncSafetyRequest>) {
  const defaults = {
    setup: createAsyncNetworkSetup("etcd-3.5"),
    properties: safetyProperties,
    maxEntries: 1,
    electionTicks: [2, 5],
    seed: 1,
    effort: 1,
    step: stepNodeUnfrozen,
  };
  return checkAsyncSafety({ ...defaults, ...request }, new Limits());
}
