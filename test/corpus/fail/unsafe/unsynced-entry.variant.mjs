// A restart loses the entries that are not known to be committed.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    if (input.kind !== "restart") return base(node, input, rules);
    const runs = node.log.runs
      .filter((_, i) => (node.log.runs[i - 1]?.last ?? node.log.base.last) < node.commit)
      .map((run) => ({ ...run, last: Math.min(run.last, node.commit) }));
    return base({ ...node, log: { ...node.log, runs } }, input, rules);
  },
};
