// A vote request carries only 16 bits of its log term, so voters compare truncated terms.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const end = node.log.runs.at(-1) ?? node.log.base;
    if (m?.type !== "MsgVote" && m?.type !== "MsgPreVote") return base(node, input, rules);
    const logTerm = Math.max(0, end.term + Math.sign((m.logTerm % 65536) - (end.term % 65536)));
    return base(node, { ...input, message: { ...m, logTerm } }, rules);
  },
};
