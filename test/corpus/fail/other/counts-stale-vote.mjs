// A candidate counts a vote from an earlier term.
export const variant = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    if (
      input.kind === "deliver" &&
      input.message.type === "MsgVoteResp" &&
      !input.message.reject &&
      input.message.term < node.term &&
      node.role === "candidate"
    )
      return base(node, { ...input, message: { ...input.message, term: node.term } }, rules);
    return base(node, input, rules);
  },
};
