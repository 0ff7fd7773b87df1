// A candidate that times out campaigns again without a new term (vote and tally are reset).
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    if (r.node.role !== "candidate" || r.node.term === node.term || node.vote === 0) return r;
    return {
      ...r,
      node: { ...r.node, term: node.term },
      sent: r.sent.map((s) => ({ ...s, term: node.term })),
    };
  },
};
