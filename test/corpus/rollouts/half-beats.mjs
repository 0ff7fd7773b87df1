// Correct for every timeout that etcd accepts (5 ticks or more): the leader sends heartbeats on every second tick.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { skips: false },
  init: () => ({}),
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    if (input.kind !== "tick" || node.role !== "leader") return r;
    const sent = node.own.skips ? r.sent.filter((m) => m.type !== "MsgHeartbeat") : r.sent;
    return update({ ...r, sent }, { own: { skips: !node.own.skips && r.node.role === "leader" } });
  },
};
