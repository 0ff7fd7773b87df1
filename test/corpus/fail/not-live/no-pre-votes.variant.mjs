// Pre-votes are never answered.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    return m?.type === "MsgPreVote" ? { node, sent: [], events: [] } : base(node, input, rules);
  },
};
