/**
 * Defines the method that decides invariants, liveness and upper bounds in a scenario without counting
 * ticks. prove.ts runs that proof, and this file derives a finding for each property from its result.
 *
 * For example, if every fair execution of the untimed model ends under one leader,
 * EventuallyStableLeader holds. The method never reports a violation, because the untimed model has
 * executions that the real one lacks. A property that it cannot prove is left to the next method.
 */

import { LimitReachedError, type Limits } from "#checker/core/explore/limits.ts";
import type { Finding } from "#checker/core/findings/finding.ts";
import { ProofFailure, type Method } from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { isLogCommittedOnAll } from "#checker/core/properties/leaders.ts";
import {
  safetyProperties,
  submitsWrite,
  isGoalProperty,
  type Property,
} from "#checker/core/properties/properties.ts";
import { listExercisedInvariants } from "#checker/model-check/methods/sampling/lasso-search.ts";
import { hasNoRareRule } from "#checker/model-check/methods/tested-assumptions.ts";
import { runWithoutCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { isReductionApplicable } from "#model/reductions/applicability.ts";
import { proveWithoutTickCounters, type UntimedProof } from "./prove.ts";

export const untimedProof: Method = {
  name: "untimed",
  kind: "proof",
  moduleAssumptions: [hasNoRareRule],
  accepts: (property) =>
    property.kind === "progress"
      ? isGoalProperty(property) || property.expectation === "boundedCount"
      : property.kind === "safety" || property.kind === "counter",

  async run({ setup, properties, moduleCode }, limits) {
    if (moduleCode?.needsRequests)
      throw new ProofFailure("it cannot run the module's code for transfers or reads", "partial");

    const invariants = properties.filter(
      (property): property is ClusterInvariant => property.kind === "safety",
    );
    const hasWrite = properties.some(submitsWrite);
    const proof = await proveWithoutTickCounters(setup, { invariants, hasWrite }, limits);

    // The untimed model has extra executions, so an invariant that it exercises may still be vacuous.
    // We require that a search of the real model exercises it too. A module's lines that only that
    // search runs must not count as proved.
    const exercised = await runWithoutCoverage(() =>
      listExercisedInvariants(setup, proof.invariants, limits),
    );
    const commitsWrite = proof.commitsWrite && (await coversEarlyWrite(setup, limits));
    const quorum = findDeclaredQuorum(setup.variant.rules);
    const findings = properties.flatMap(
      (property) =>
        deriveFinding(property, { ...proof, invariants: exercised, commitsWrite }, quorum) ?? [],
    );
    return { findings, searches: [{ states: proof.states, stopReason: null }] };
  },
};

/**
 * Shows that a write also commits if it comes before the cluster has settled, and violates no
 * invariant.
 *
 * From a consistent initial state, the built-in rules replicate an entry in the same way whenever it
 * comes. Otherwise we repeat the proof with one more write at any time. That suffices because a stable
 * leader keeps its entries, and all members commit its log.
 */
async function coversEarlyWrite(setup: ModelSetup, limits: Limits): Promise<boolean> {
  if (isReductionApplicable("settledWrite", setup)) return true;
  const budgets = { ...setup.scenario.budgets, proposals: setup.scenario.budgets.proposals + 1 };
  try {
    const { isUnviolated, recurrentStates } = await proveWithoutTickCounters(
      { ...setup, scenario: { ...setup.scenario, budgets } },
      { invariants: safetyProperties, hasWrite: false },
      limits,
    );
    const quorum = findDeclaredQuorum(setup.variant.rules);
    return (
      isUnviolated && recurrentStates?.every((each) => isLogCommittedOnAll(each, quorum)) === true
    );
  } catch (error) {
    if (error instanceof ProofFailure || error instanceof LimitReachedError) return false;
    throw error;
  }
}

/** Returns the finding that a property holds, or null if the proof does not show that. */
function deriveFinding(
  property: Property,
  proof: UntimedProof,
  quorum?: QuorumRule,
): Finding | null {
  const holds = { property, verdict: "holds" } as const;
  if (property.kind === "safety" || property.kind === "counter")
    return provesInvariant(proof, property) ? holds : null;
  if (property.kind !== "progress") return null;

  if (submitsWrite(property) && !proof.commitsWrite) return null;
  if (isGoalProperty(property)) {
    // Every fair execution ends among the recurrent states, so each of them must meet the goal.
    const isReached = proof.recurrentStates?.every((members) => property.goal(members, quorum));
    return isReached ? holds : null;
  }

  if (property.expectation !== "boundedCount" || property.getLimit !== undefined) return null;
  const value = proof.bounds.get(property.label) ?? Infinity;
  if (value === Infinity) return null;
  // The real worst case may be lower than the bound, unless the bound is 0.
  return { ...holds, worstCase: { bound: value === 0 ? "exact" : "atMost", value } };
}

/** An invariant with a `bound` limits the campaigns or step-downs, which the proof counts along its paths. */
function provesInvariant(proof: UntimedProof, invariant: ClusterInvariant): boolean {
  const { bound } = invariant;
  if (bound === undefined) return proof.invariants.includes(invariant);
  const label = bound.counter === "campaigns" ? edgeLabelFlags.campaign : edgeLabelFlags.stepDown;
  return proof.bounds.get(label)! <= bound.max;
}
