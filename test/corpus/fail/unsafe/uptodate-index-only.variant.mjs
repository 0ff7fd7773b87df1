// The up-to-date check compares only the last index.
const lastTerm = (log) => (log.runs.at(-1) ?? log.base).term;
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (m && (m.type === "MsgVote" || m.type === "MsgPreVote"))
      return base(node, { ...input, message: { ...m, logTerm: lastTerm(node.log) } }, rules);
    return base(node, input, rules);
  },
};
