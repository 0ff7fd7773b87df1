/**
 * Implements the `base` function that a module's step receives, as in `return base(node, input,
 * rules)`. It is the built-in step with two additions:
 *
 * - A restart resets the module's custom state, `own`, to its declared value.
 * - The election timer stops at a limit, so that the number of states stays finite.
 */

import {
  withNode,
  type ConcreteTimeoutStepFunction,
  type InputWithChosenTimeouts,
  type StepFunctionCall,
  type RaftStepResult,
} from "#model/raft/inputs.ts";
import type { NodeState, VariantModuleState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { copyNode, withOwn } from "#model/raft/update.ts";
import { freeze } from "#traces/util/freeze.ts";

/** Takes one step of `base`. The result is not frozen. */
export function stepBase(
  node: NodeState,
  input: InputWithChosenTimeouts,
  rules: RaftRules,
  initialOwn: VariantModuleState,
): RaftStepResult {
  const before = input.kind === "restart" ? withOwn(node, initialOwn) : node;
  return stepWithBoundedTimer(before, input, rules);
}

/**
 * Takes a built-in step, but stops the election timer once every timeout and lease has expired.
 *
 * Differs from etcd: there, a non-voter's timer counts forever, which would give it infinitely many
 * states.
 */
export const stepWithBoundedTimer: ConcreteTimeoutStepFunction = (node, input, rules) => {
  const result = stepNodeUnfrozen(node, input, rules);
  const { electionElapsed, timeout } = node;
  const countsBeyondLimit =
    result.node.electionElapsed > electionElapsed &&
    electionElapsed >= Math.max(timeout, 2 * rules.electionTick);
  if (!countsBeyondLimit) return result;
  return withNode(result, copyNode(result.node, { electionElapsed }));
};

/**
 * Returns a `base` with frozen results, so that a module cannot change one by mistake.
 *
 * A search calls a module once for each possible value of the current election timeout and of those that
 * the step draws. The built-in handling of a message depends on none of them. So this keeps the result of
 * the last delivery, and only replaces its timeout.
 */
export function createFrozenBase(initialOwn: VariantModuleState): ConcreteTimeoutStepFunction {
  let lastDelivery: StepFunctionCall | undefined;

  return (node, input, rules) => {
    if (rules === undefined || typeof input.draws !== "object")
      throw new TypeError("base() expects (node, input, rules), with input.draws unchanged");
    if (input.kind !== "deliver") return freeze(stepBase(node, input, rules, initialOwn));

    const isRepeated =
      lastDelivery?.rules === rules &&
      equalExcept("draws", lastDelivery.input, input) &&
      equalExcept("timeout", lastDelivery.node, node);
    if (lastDelivery === undefined || !isRepeated) {
      // Freeze the arguments, so that the module cannot change them while we cache their result.
      // `input` is frozen only shallowly: a deep freeze would count as reading every draw (see
      // watch-draws.ts).
      Object.freeze(input);
      freeze(input.message);
      const result = freeze(stepNodeUnfrozen(freeze(node), input, freeze(rules)));
      lastDelivery = { node, input, rules, result };
    }
    return withTimeoutOfCall(lastDelivery.result, node, input, rules);
  };
}

/** Gives the result of a delivery the timeout that it would have with this node and these draws. */
function withTimeoutOfCall(
  result: RaftStepResult,
  node: NodeState,
  { draws }: InputWithChosenTimeouts,
  { electionTick }: RaftRules,
): RaftStepResult {
  const timeout = result.drawn === 0 ? node.timeout : (draws[result.drawn - 1] ?? electionTick);
  if (timeout === result.node.timeout) return result;
  return freeze(withNode(result, copyNode(result.node, { timeout })));
}

/** Tests whether two objects are shallowly equal, except for the field `ignored`. */
function equalExcept<T extends object>(ignored: keyof T, a: T, b: T): boolean {
  for (const key in a) if (key !== ignored && a[key] !== b[key]) return false;
  return Object.keys(a).length === Object.keys(b).length;
}
