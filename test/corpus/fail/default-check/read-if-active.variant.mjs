// A leader serves a read without a quorum if all its peers were recently active.

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const own = node.log.runs.find((x) => x.last >= node.commit)?.term === node.term;
    const fresh =
      input.kind === "readIndex" &&
      node.role === "leader" &&
      own &&
      node.progress.every((p) => p.id === node.id || p.recentActive);
    return base(node, input, fresh ? { ...rules, readOnly: "leaseBased" } : rules);
  },
};
