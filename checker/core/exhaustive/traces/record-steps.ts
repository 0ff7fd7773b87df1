/**
 * Records concrete steps as a trace.
 *
 * For a user's module, the trace also marks each step in which the module behaves differently from its
 * base variant, such as a vote that etcd would have refused. The cause of a violation is usually among
 * those.
 */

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

/** Records `steps`, which must begin in the initial state of `cluster`. */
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
  // Cut the path at the violation. An invariant on histories can fail before the state at which the
  // search noticed it.
  const steps = path.steps.slice(0, claim.step);
  return recordSteps({ ...setup, claim, reason }, cluster, steps);
}
