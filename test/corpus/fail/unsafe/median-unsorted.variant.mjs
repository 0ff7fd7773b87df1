// The median of matchIndex is taken without sorting.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    if (r.node.role !== "leader") return r;
    const median = r.node.progress[Math.floor(r.node.progress.length / 2)].match;
    const isOwn = r.node.log.runs.find((run) => median <= run.last)?.term === r.node.term;
    if (!isOwn || median <= r.node.commit) return r;
    return { ...r, node: { ...r.node, commit: median } };
  },
};
