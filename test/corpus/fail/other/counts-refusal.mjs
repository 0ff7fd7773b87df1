// A candidate takes every answer for a vote.
export const variant = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    if (
      input.kind === "deliver" &&
      input.message.type === "MsgVoteResp" &&
      input.message.term === node.term
    )
      return base(node, { ...input, message: { ...input.message, reject: false } }, rules);
    return base(node, input, rules);
  },
};
