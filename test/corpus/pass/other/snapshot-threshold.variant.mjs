// SAFE: a member compacts its committed entries once there are more than 4 (with a fixed membership).
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { log, commit } = result.node;
    if (log.base.membership !== undefined || commit - log.base.last <= 4) return result;
    const term = log.runs.find((run) => commit <= run.last).term;
    const compacted = {
      base: { term, last: commit },
      runs: log.runs.filter((run) => run.last > commit),
    };
    return { ...result, node: { ...result.node, log: compacted } };
  },
};
