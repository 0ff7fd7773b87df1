// A vote response of an earlier term is counted.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (m && m.type === "MsgVoteResp" && m.term < node.term)
      return base(node, { ...input, message: { ...m, term: node.term } }, rules);
    return base(node, input, rules);
  },
};
