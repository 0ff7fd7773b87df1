// A follower whose timer has started but not expired forgets its vote on a new request.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (
      m?.type === "MsgVote" &&
      m.term === node.term &&
      node.role === "follower" &&
      node.electionElapsed > 0 &&
      node.electionElapsed < rules.electionTick
    )
      return base({ ...node, vote: 0, lead: 0 }, input, rules);
    return base(node, input, rules);
  },
};
