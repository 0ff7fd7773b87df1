import type { NodeInput } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNode } from "#model/raft/step.ts";

/** Like {@link stepNode}, but leaves the committed entries for a later step to apply. */
export const stepNodeWithoutApplying: typeof stepNode = (before, input, rules) => {
  const result = stepNode({ ...before, isApplyPaused: true }, input, rules);
  const { isApplyPaused, ...node } = result.node;
  return { ...result, node };
};

/** Takes the step of a server that may be late to apply what it commits. */
export const stepOrDefer = (
  node: NodeState,
  input: NodeInput,
  rules: RaftRules,
  defersApply = false,
) => (defersApply ? stepNodeWithoutApplying : stepNode)(node, input, rules);
