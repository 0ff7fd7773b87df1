// A new leader initialises matchIndex to its last index instead of 0.
const last = (log) => (log.runs.at(-1) ?? log.base).last;
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    if (node.role === "leader" || r.node.role !== "leader") return r;
    const progress = r.node.progress.map((p) =>
      p.id === node.id ? p : { ...p, match: last(node.log) },
    );
    return { ...r, node: { ...r.node, progress } };
  },
};
