// A heartbeat's commit index is capped by nextIndex - 1 instead of matchIndex.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    const cap = (to) => Math.min(r.node.commit, r.node.progress.find((p) => p.id === to).next - 1);
    return {
      ...r,
      sent: r.sent.map((s) => (s.type === "MsgHeartbeat" ? { ...s, commit: cap(s.to) } : s)),
    };
  },
};
