// A late pre-vote response is counted as a vote.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (m && m.type === "MsgPreVoteResp" && node.role === "candidate" && m.term === node.term)
      return base(node, { ...input, message: { ...m, type: "MsgVoteResp" } }, rules);
    return base(node, input, rules);
  },
};
