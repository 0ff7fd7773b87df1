/**
 * Decides invariants, liveness and upper bounds in a scenario with the proof without tick counters
 * (see methods/proofs/untimed), whose cost does not depend on the election timeout. It only reports "holds".
 */

import { edgeLabelFlags } from "../../../../model/cluster/edge-labels.ts";
import { proveWithoutTickCounters, type UntimedProof } from "./prove.ts";
import type { Finding } from "../../finding.ts";
import type { ClusterInvariant } from "../../../properties/invariants.ts";
import { submitsWrite, isGoalProperty, type Property } from "../../../properties/properties.ts";
import { listExercisedInvariants } from "../../exhaustive/lasso-search.ts";
import { selectProperties, type Method } from "../../method.ts";

export const untimedProof: Method = {
  name: "untimed",
  kind: "proof",
  scopes: ["scenario"],

  plan(task) {
    const progress = selectProperties(task, "progress").filter(
      (property) => isGoalProperty(property) || property.expectation === "boundedCount",
    );
    return [[...selectProperties(task, "safety", "counter"), ...progress]];
  },

  async run({ setup, properties }, limits) {
    const invariants = properties.filter(
      (property): property is ClusterInvariant => property.kind === "safety",
    );
    const hasWrite = properties.some(submitsWrite);
    const proof = await proveWithoutTickCounters(setup, { invariants, hasWrite }, limits);
    // The untimed model has more executions, so an invariant that it exercises may be vacuous.
    const exercised = await listExercisedInvariants(setup, proof.invariants, limits);
    const findings = properties.flatMap(
      (property) => deriveFinding(property, { ...proof, invariants: exercised }) ?? [],
    );
    return { findings, searches: [{ states: proof.states, stopReason: null }] };
  },
};

/** Returns the finding that a property holds, or null if the proof does not show that. */
function deriveFinding(property: Property, proof: UntimedProof): Finding | null {
  const holds = { property, verdict: "holds" } as const;
  if (
    property.kind === "recoveryTime" ||
    property.kind === "eventually" ||
    property.kind === "recovery"
  )
    return null;
  if (property.kind !== "progress") {
    const { bound } = property;
    if (bound === undefined) return proof.invariants.includes(property) ? holds : null;
    const label = bound.counter === "campaigns" ? edgeLabelFlags.campaign : edgeLabelFlags.stepDown;
    return proof.bounds.get(label)! <= bound.max ? holds : null;
  }
  if (submitsWrite(property) && !proof.commitsWrite) return null;
  if (isGoalProperty(property))
    return proof.recurrentStates?.every(property.goal) === true ? holds : null;
  if (property.expectation !== "boundedCount") return null;
  const upperBound = proof.bounds.get(property.label) ?? Infinity;
  if (upperBound === Infinity || property.getLimit !== undefined) return null;
  return {
    ...holds,
    worstCase: { bound: upperBound === 0 ? "exact" : "atMost", value: upperBound },
  };
}
