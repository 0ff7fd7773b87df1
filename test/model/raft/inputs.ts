/** Applies single inputs to a node that is built from the defaults in support/builders.ts. */

import type { NodeInput, InputWithoutTimeoutDraws } from "../../../model/raft/inputs.ts";
import type { Message, MessageType } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { stepNode } from "../../../model/raft/step.ts";
import { buildMessage, buildNode, buildRules } from "../../support/builders.ts";
import type { FixtureOverrides, Unbranded } from "../../support/builders.ts";

/**
 * Applies an input to a node and returns the step result. `logged` lists the kinds of its events.
 */
export function applyInputToNode(
  node: FixtureOverrides<NodeState>,
  input: Unbranded<InputWithoutTimeoutDraws>,
  rules: FixtureOverrides<RaftRules> = {},
) {
  const result = stepNode(
    buildNode(node),
    { ...input, draws: "open" } as NodeInput,
    buildRules(rules),
  );
  return { ...result, logged: result.events.map(({ kind }) => kind) };
}

export const deliverToNode = (
  node: FixtureOverrides<NodeState>,
  type: MessageType,
  fields: FixtureOverrides<Message> = {},
  rules: FixtureOverrides<RaftRules> = {},
) => applyInputToNode(node, { kind: "deliver", message: buildMessage(type, fields) }, rules);

/**
 * Ticks a node once. The election timeout expires if the tick reaches its shortest possible value.
 */
export const tickOnce = (
  node: FixtureOverrides<NodeState>,
  rules: FixtureOverrides<RaftRules> = {},
) => applyInputToNode(node, { kind: "tick", fires: true }, rules);
