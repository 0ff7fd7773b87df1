/** Applies single inputs to a node that is built from the defaults in support/builders.ts. */

import type { Input, InputWithoutDraws } from "../../../model/raft/inputs.ts";
import type { Message, MessageType } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import type { Rules } from "../../../model/raft/rules.ts";
import { step } from "../../../model/raft/step.ts";
import { buildMessage, buildNode, buildRules } from "../../support/builders.ts";
import type { Fields, Unbranded } from "../../support/builders.ts";

/** Returns the step, together with the kinds of its events. */
export function applyInput(
  node: Fields<NodeState>,
  input: Unbranded<InputWithoutDraws>,
  rules: Fields<Rules> = {},
) {
  const result = step(buildNode(node), { ...input, draws: "open" } as Input, buildRules(rules));
  return { ...result, logged: result.events.map(({ kind }) => kind) };
}

export const deliver = (
  node: Fields<NodeState>,
  type: MessageType,
  fields: Fields<Message> = {},
  rules: Fields<Rules> = {},
) => applyInput(node, { kind: "deliver", message: buildMessage(type, fields) }, rules);

/** Applies a tick on which an open timeout expires if it has been reached. */
export const tickOnce = (node: Fields<NodeState>, rules: Fields<Rules> = {}) =>
  applyInput(node, { kind: "tick", fires: true }, rules);
