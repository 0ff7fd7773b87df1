// SAFE: the commit index is volatile, as in Figure 2 of the Raft paper (fixed membership); a restart goes back to the snapshot.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    if (input.kind !== "restart" || node.log.base.membership !== undefined)
      return base(node, input, rules);
    return base({ ...node, commit: node.log.base.last }, input, rules);
  },
};
