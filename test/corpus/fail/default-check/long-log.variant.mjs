// Once a log has more than 100 entries, a voter accepts a candidate that is one entry behind.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const { type, index } = input.message ?? {};
    if ((type !== "MsgVote" && type !== "MsgPreVote") || index <= 100)
      return base(node, input, rules);
    return base(node, { ...input, message: { ...input.message, index: index + 1 } }, rules);
  },
};
