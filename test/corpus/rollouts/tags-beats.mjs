// Correct: heartbeats carry a field that nobody needs.
export const variant = {
  extends: "etcd-3.6",
  messages: { MsgHeartbeat: ["tag"] },
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    return {
      ...r,
      sent: r.sent.map((m) => (m.type === "MsgHeartbeat" ? { ...m, own: { tag: true } } : m)),
    };
  },
};
