/**
 * Recovers the call of a variant's step function that lies behind a step of the model.
 *
 * To compare a step with the base's, we must give the base the same input. But a step of the model does
 * not record that input in full: it leaves the election timeout open, as in "between 5 and 9 ticks" (see
 * timeouts.ts). So we call the variant with each possible value, and pick a call that has the step's result.
 */

import { isEqual, omit, sortBy } from "es-toolkit";

import { toRaftInput } from "#model/cluster/apply-action.ts";
import { listRestartStates } from "#model/cluster/faults/power-loss.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import type { ConcreteTimeoutStepFunction, StepFunctionCall } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { callStepForAllTimeouts } from "./timeouts.ts";

/** A step with its call. A step such as a crash calls no step function. */
export interface StepWithCall {
  readonly call?: StepFunctionCall | undefined;
  /** The timeouts that are still possible after the step, with the custom state that each gives. */
  readonly undrawn?: NodeState["undrawn"];
}

/** Returns the call behind a step. If several timeouts give that step, it has the first of them. */
export function findStepCall(
  { action, sent, before, after }: ClusterStep,
  rules: RaftRules,
  step: ConcreteTimeoutStepFunction,
): StepWithCall {
  let { node } = before.localStates[action.member - 1]!;
  const input = action.kind === "stopFaults" ? null : toRaftInput(action, node);
  if (input === null) return {};

  // A restart begins with what has reached the disk.
  if (action.kind === "restart") node = listRestartStates(node, rules)[action.writes ?? 0]!;
  const reached = after.localStates[action.member - 1]!.node;

  // The model normalizes a node after a step, so a call's result need not equal it. But these parts
  // must agree.
  const candidates = callStepForAllTimeouts(step, node, input, rules).filter(
    ({ result }) =>
      result.node.role === reached.role &&
      result.node.term === reached.term &&
      result.node.disk?.status === reached.disk?.status &&
      isJsonEqual(result.sent, sent),
  );

  // A module may act on a timeout without any message. Only its custom state or its timer then tells
  // the calls apart.
  const initialOwn = findModule(rules)?.own ?? {};
  const reachesOwnState = ({ result }: StepFunctionCall): boolean =>
    isEqual(result.node.own ?? initialOwn, reached.own ?? initialOwn);
  const [call] = sortBy(candidates, [
    (each) => !reachesOwnState(each),
    ({ result }) => result.node.electionElapsed !== reached.electionElapsed,
  ]);
  if (call === undefined) return {};

  // The model omits a module's custom state while that has its initial value, and so must the call.
  const hasInitialOwn = reached.own === undefined && reachesOwnState(call);
  return { call: hasInitialOwn ? withoutOwnState(call) : call, undrawn: reached.undrawn };
}

function withoutOwnState(call: StepFunctionCall): StepFunctionCall {
  const node: NodeState = omit(call.result.node, ["own"]);
  return { ...call, result: { ...call.result, node } };
}
