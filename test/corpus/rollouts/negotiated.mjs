// Correct: a follower uses the new MsgForward only after its leader's heartbeat has shown that it knows it.
import { ignore, isMessage, send, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  messages: { MsgForward: [], MsgHeartbeat: ["knowsForward"] },
  own: { capable: 0 },
  // A running follower has had a heartbeat.
  init: (node) => ({ own: { capable: node.role === "follower" ? node.lead : 0 } }),
  step(node, input, rules, base) {
    if (
      input.kind === "propose" &&
      !input.change &&
      node.lead !== 0 &&
      node.lead === node.own.capable
    )
      return send(ignore(node), node.lead, "MsgForward");
    if (
      isMessage(input, "MsgForward") &&
      node.role === "leader" &&
      input.message.term === node.term
    )
      return base(node, { kind: "propose", draws: input.draws }, rules);
    const result = base(node, input, rules);
    const learns = isMessage(input, "MsgHeartbeat") && input.message.own?.knowsForward;
    const sent = result.sent.map((m) =>
      m.type === "MsgHeartbeat" ? { ...m, own: { knowsForward: true } } : m,
    );
    return update(
      { ...result, sent },
      { own: learns ? { capable: input.message.from } : result.node.own },
    );
  },
};
