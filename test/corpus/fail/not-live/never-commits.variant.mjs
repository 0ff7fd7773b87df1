// A leader never advances its commit index, unless the membership can change.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    if (r.node.commit === node.commit || node.applied !== undefined) return r;
    return {
      ...r,
      node: { ...r.node, commit: node.commit },
      sent: r.sent.map((s) => ({ ...s, commit: Math.min(s.commit, node.commit) })),
    };
  },
};
