/** Records concrete steps as a trace, and marks those in which a module differs from its base. */

import { basename } from "node:path";

import type { Violation } from "#checker/core/judge/invariants.ts";
import type { ModelExecution } from "#checker/core/judge/ruling.ts";
import { isUserProperty } from "#checker/core/properties/user-code/user-property.ts";
import { markDifferencesOnPath } from "#checker/core/variant-steps/differences.ts";
import { getVariantSteps } from "#checker/core/variant-steps/loaded-module.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { Trace } from "#traces/format/documents.ts";
import { recordTrace } from "#traces/format/record.ts";
import { createUnreducedStateMachine } from "./concretize.ts";

/** @param steps - They must begin in the initial state of `cluster`. */
export function recordSteps(
  header: ModelSetup & Pick<Trace, "claim" | "reason">,
  cluster: ClusterTransitionSystem,
  steps: readonly ClusterStep[],
): Trace {
  const trace = recordTrace(header, createUnreducedStateMachine(cluster), steps);
  return markDifferencesOnPath(trace, cluster, steps, getVariantSteps(header.variant));
}

/** Records an execution up to the step in which it violates an invariant. */
export function recordViolation(
  { setup, cluster, path }: ModelExecution,
  violation: Violation,
): Trace {
  const { invariant, reason } = violation;
  const claim = isUserProperty(invariant)
    ? { ...violation.claim, propertyFile: basename(invariant.origin) }
    : violation.claim;
  // The path may go on, because the history can show a violation before a state does.
  const steps = path.steps.slice(0, claim.step);
  return recordSteps({ ...setup, claim, reason }, cluster, steps);
}
