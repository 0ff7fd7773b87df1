/**
 * Marks the steps of a trace in which a variant does something other than its base would have done.
 *
 * A counterexample may have 80 steps, of which 78 are plain etcd. The other two show the reader where the
 * bug is. For each step, we give the base the same node and input, and compare the results. A marked step
 * gets two fields: `differs` has the names of the differing parts, for programs, and `differences` has
 * their values in words, for people.
 */

import { attempt, omit } from "es-toolkit";

import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { RaftStepResult } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { Trace } from "#traces/format/documents.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { listDifferences } from "./compare-steps.ts";
import { describeDifferences, describeOwnState, findDeclaredOwn } from "./describe-differences.ts";
import { findStepCall, type StepWithCall } from "./recover-call.ts";
import type { ConcreteTimeoutStepFunction, StepFunctionCall, VariantSteps } from "./step-call.ts";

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
  return markDifferences(trace, calls, steps, steps.unchecked);
}

/**
 * Marks a trace whose calls of the step function are known.
 *
 * @param calls - One for each step of the trace.
 * @param variantStep - If given, a change of the module's own state is marked too, where it matters.
 * @throws VariantModuleContractError if the steps depend on a module's hidden state.
 */
export function markDifferences(
  trace: Trace,
  calls: readonly StepWithCall[],
  { base, assertPure }: Pick<VariantSteps, "base" | "assertPure">,
  variantStep?: ConcreteTimeoutStepFunction,
): Trace {
  assertPure?.(calls.flatMap(({ call }) => call ?? []));
  if (base === null) return trace;

  const comparisons = trace.steps.map((_, i) => {
    const call = calls[i]?.call;
    return call && compareWithBase(call, base);
  });

  const steps = trace.steps.map((step, i) => {
    const comparison = comparisons[i];
    if (comparison === undefined) return step;
    const { call, ofBase, fields } = comparison;

    const showsOwnState =
      variantStep !== undefined &&
      changesOwnStateThatMatters(call, comparisons.slice(i + 1), variantStep);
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

interface Comparison {
  readonly call: StepFunctionCall;
  /** What the base returns for the same call. */
  readonly ofBase: RaftStepResult;
  /** The names of the parts in which the two results differ. */
  readonly fields: string[];
}

function compareWithBase(call: StepFunctionCall, base: ConcreteTimeoutStepFunction): Comparison {
  const ofBase = base(call.node, call.input, call.rules);
  return { call, ofBase, fields: listDifferences(call.result, ofBase) };
}

/**
 * Tests whether a call changes the module's own state in a way that explains a later difference.
 *
 * A module may update that state on every tick, and marking all of those would bury the few that matter.
 * So we repeat each later differing step of the member with the state from before this call. The change
 * matters if one of them then has another result.
 */
function changesOwnStateThatMatters(
  { node: before, result }: StepFunctionCall,
  later: readonly (Comparison | undefined)[],
  step: ConcreteTimeoutStepFunction,
): boolean {
  if (isJsonEqual(before.own, result.node.own)) return false;

  return later.some((comparison) => {
    if (comparison === undefined || comparison.fields.length === 0) return false;
    const { call } = comparison;
    if (call.node.id !== before.id) return false;

    // The module may also throw, since it never gets into such a state by itself.
    const [, other] = attempt(() =>
      step(withOwnStateOf(before, call.node), call.input, call.rules),
    );
    return other === null || listDifferences(other, call.result).length > 0;
  });
}

function withOwnStateOf({ own }: NodeState, node: NodeState): NodeState {
  const rest = omit(node, ["own"]);
  return own === undefined ? rest : { ...rest, own };
}
