import type { NodeInput } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { stepNode, stepNodeWithoutApplying } from "#model/raft/step.ts";

/** Takes the step of a server that may be late to apply what it commits. */
export const stepOrDefer = (
  node: NodeState,
  input: NodeInput,
  rules: RaftRules,
  defersApply = false,
) => (defersApply ? stepNodeWithoutApplying : stepNode)(node, input, rules);
