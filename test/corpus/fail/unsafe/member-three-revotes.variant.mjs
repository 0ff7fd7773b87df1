// Member 3 grants member 2 a vote even if it has voted for member 1.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (
      m?.type === "MsgVote" &&
      m.term === node.term &&
      node.id === 3 &&
      m.from === 2 &&
      node.role === "follower"
    )
      return base({ ...node, vote: 0, lead: 0 }, input, rules);
    return base(node, input, rules);
  },
};
