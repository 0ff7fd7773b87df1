// A member that is three or more terms behind grants its vote without comparing logs.
const last = (log) => (log.runs.at(-1) ?? log.base).last;
const lastTerm = (log) => (log.runs.at(-1) ?? log.base).term;
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if ((m?.type === "MsgVote" || m?.type === "MsgPreVote") && m.term >= node.term + 3)
      return base(
        node,
        { ...input, message: { ...m, logTerm: lastTerm(node.log), index: last(node.log) } },
        rules,
      );
    return base(node, input, rules);
  },
};
