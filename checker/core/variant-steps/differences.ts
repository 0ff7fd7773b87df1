/**
 * Marks the steps of a trace in which a variant does something other than its base would have done.
 *
 * A counterexample may have 80 steps, of which 78 are plain etcd. The other two show the reader where the
 * bug is. For each step, we give the base the same node and input, and compare the results. A marked step
 * gets two fields: `differs` has the names of the differing parts, for programs, and `differences` has
 * their values in words, for people.
 */

import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { versionField } from "#model/cluster/variants/upgrades.ts";
import { isRollout } from "#model/cluster/variants/variant-modules.ts";
import type { StepFunctionCall } from "#model/raft/inputs.ts";
import type { Trace } from "#traces/format/documents.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { listDifferences } from "./compare-steps.ts";
import { describeDifferences, describeOwnState, findDeclaredOwn } from "./describe-differences.ts";
import { findStepCall, type StepWithCall } from "./recover-call.ts";
import type { VariantSteps } from "./step-call.ts";

/** Marks the trace of a path from the initial state of `cluster`. */
export function markDifferencesOnPath(
  trace: Trace,
  { memberRules }: ClusterTransitionSystem,
  path: readonly ClusterStep[],
  steps: VariantSteps,
): Trace {
  if (steps.base === null) return trace;
  const calls = path.map((step) =>
    findStepCall(step, memberRules[step.action.member - 1]!, steps.unchecked),
  );
  return markDifferences(trace, calls, steps);
}

/**
 * Marks a trace whose calls of the step function are known.
 *
 * @param calls - One for each step of the trace.
 * @throws VariantModuleContractError if the steps depend on a module's hidden state.
 */
export function markDifferences(
  trace: Trace,
  calls: readonly StepWithCall[],
  { base, assertCredible }: Pick<VariantSteps, "base" | "assertCredible">,
): Trace {
  assertCredible?.(
    calls.flatMap(({ call }) => call ?? []),
    trace.claim.property,
  );
  if (base === null) return trace;

  const steps = trace.steps.map((step, i) => {
    const call = calls[i]?.call;
    if (!call) return step;
    const ofBase = base(call.node, call.input, call.rules);
    const fields = listDifferences(call.result, ofBase);

    // The base has no custom state to compare with. We show a change of it anyway, because that may
    // cause the violation.
    const showsOwnState = changesOwnState(call);
    if (fields.length === 0 && !showsOwnState) return step;

    const differences = describeDifferences(call, ofBase, trace.members);
    const declaredOwn = call.node.own === undefined ? findDeclaredOwn(call) : undefined;
    const shown = declaredOwn === undefined ? step : { ...step, declaredOwn };
    if (!showsOwnState) return { ...shown, differs: fields, differences };
    return {
      ...shown,
      differs: [...fields, "own"],
      differences: [...differences, describeOwnState(call, calls[i]?.undrawn)],
    };
  });
  return { ...trace, steps };
}

/**
 * Tests whether a step changes the custom state. In a rolling upgrade, it may also change the member's
 * version and drop the other variant's fields, neither of which counts.
 */
function changesOwnState(call: StepFunctionCall): boolean {
  if (!isRollout(call.rules)) return !isJsonEqual(call.node.own, call.result.node.own);
  const [before, after] = [call.node, call.result.node].map(
    ({ own }) => own ?? findDeclaredOwn(call)!,
  );
  return Object.keys(after!).some(
    (name) => name !== versionField && !isJsonEqual(before![name], after![name]),
  );
}
