// Stepping down in the same term clears the vote.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    return node.role !== "follower" && r.node.role === "follower" && r.node.term === node.term
      ? { ...r, node: { ...r.node, vote: 0 } }
      : r;
  },
};
