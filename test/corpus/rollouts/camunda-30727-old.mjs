// The old version for camunda-30727.mjs. A field of the leader's appends stands for the contents of an entry: it
// names the first entry of a new kind. An old member that applies it is dead until it is upgraded.
import { ignore, isMessage, update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  messages: { MsgApp: ["eventIndex"] },
  own: { isDead: false },
  durable: ["isDead"],
  init: () => ({}),
  step(node, input, rules, base) {
    if (node.own.isDead && input.kind !== "restart") return ignore(node);
    const result = base(node, input, rules);
    const eventIndex = isMessage(input, "MsgApp") ? (input.message.own?.eventIndex ?? 0) : 0;
    const dies =
      eventIndex > 0 && input.message.term === result.node.term && result.node.commit >= eventIndex;
    return dies ? update(result, { own: { isDead: true } }) : result;
  },
};
