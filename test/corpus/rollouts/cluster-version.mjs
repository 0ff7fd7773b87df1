// Correct, and the usual way to roll out a protocol change: PreVote is switched on, durably, once a leader
// has seen that every member runs the new version. Its heartbeats spread that decision.
import { isMessage, update } from "quorate";
export const variant = {
  extends: "etcd-3.4+prevote",
  own: { isOn: false, seen: [] },
  durable: ["isOn"],
  messages: { MsgHeartbeat: ["isOn"], MsgHeartbeatResp: ["isNew"] },
  init: () => ({ own: { isOn: true, seen: [] } }),
  step(node, input, rules, base) {
    const result = base(node, input, { ...rules, preVote: node.own.isOn });
    let { isOn, seen } = node.own;
    if (isMessage(input, "MsgHeartbeat") && input.message.own?.isOn) isOn = true;
    if (isMessage(input, "MsgHeartbeatResp") && input.message.own?.isNew)
      seen = rules.members.filter((id) => seen.includes(id) || id === input.message.from);
    if (seen.length === rules.members.length - 1) isOn = true;
    if (isOn || result.node.role !== "leader") seen = [];
    const sent = result.sent.map((m) =>
      m.type === "MsgHeartbeat"
        ? { ...m, own: { isOn } }
        : m.type === "MsgHeartbeatResp"
          ? { ...m, own: { isNew: true } }
          : m,
    );
    return update({ ...result, sent }, { own: { isOn, seen } });
  },
};
