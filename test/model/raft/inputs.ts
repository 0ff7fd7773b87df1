/** Applies single inputs to a node that is built from the defaults in support/builders.ts. */

import type { NodeInput, InputWithoutTimeoutDraws } from "../../../model/raft/inputs.ts";
import type { Message, MessageType } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import type { RaftRules } from "../../../model/raft/rules.ts";
import { stepNode } from "../../../model/raft/step.ts";
import { buildMessage, buildNode, buildRules } from "../../support/builders.ts";
import type { FieldOverrides, Unbranded } from "../../support/builders.ts";

/** Returns the result of the step, with the kinds of its events in `logged`. */
export function applyInputToNode(
  node: FieldOverrides<NodeState>,
  input: Unbranded<InputWithoutTimeoutDraws>,
  rules: FieldOverrides<RaftRules> = {},
) {
  const result = stepNode(
    buildNode(node),
    { ...input, draws: "open" } as NodeInput,
    buildRules(rules),
  );
  return { ...result, logged: result.events.map(({ kind }) => kind) };
}

export const deliverToNode = (
  node: FieldOverrides<NodeState>,
  type: MessageType,
  fields: FieldOverrides<Message> = {},
  rules: FieldOverrides<RaftRules> = {},
) => applyInputToNode(node, { kind: "deliver", message: buildMessage(type, fields) }, rules);

/** Applies a tick on which an undrawn timeout expires if its lower bound has been reached. */
export const tickOnce = (node: FieldOverrides<NodeState>, rules: FieldOverrides<RaftRules> = {}) =>
  applyInputToNode(node, { kind: "tick", fires: true }, rules);
