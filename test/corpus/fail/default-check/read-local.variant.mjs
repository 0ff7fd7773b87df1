// A leader answers ReadIndex from its commit index, without a round of heartbeats.
const termAt = (log, i) =>
  i === log.base.last
    ? log.base.term
    : i < log.base.last
      ? 0
      : (log.runs.find((r) => i <= r.last)?.term ?? 0);

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    if (
      input.kind === "readIndex" &&
      node.role === "leader" &&
      termAt(node.log, node.commit) === node.term
    )
      return {
        node,
        sent: [],
        events: [],
        readStates: [{ context: input.context, index: node.commit }],
      };
    return base(node, input, rules);
  },
};
