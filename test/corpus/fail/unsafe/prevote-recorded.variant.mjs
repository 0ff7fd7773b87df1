// Granting a pre-vote overwrites the recorded vote.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const r = base(node, input, rules);
    return m?.type === "MsgPreVote" && r.sent.some((s) => !s.reject)
      ? { ...r, node: { ...r.node, vote: m.from } }
      : r;
  },
};
