// Fast backup: a rejection that carries a conflict term sets matchIndex to the hint.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const r = base(node, input, rules);
    if (m?.type !== "MsgAppResp" || !m.reject || m.logTerm === 0 || m.term !== node.term) return r;
    const progress = r.node.progress.map((p) =>
      p.id === m.from && p.match < m.rejectHint
        ? { ...p, match: m.rejectHint, next: Math.max(p.next, m.rejectHint + 1) }
        : p,
    );
    return { ...r, node: { ...r.node, progress } };
  },
};
