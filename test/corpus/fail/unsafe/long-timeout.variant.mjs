// A follower that drew a timeout above the minimum forgets its vote on a new request.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const r = base(
      m?.type === "MsgVote" &&
        m.term === node.term &&
        node.role === "follower" &&
        node.timeout > rules.electionTick
        ? { ...node, vote: 0, lead: 0 }
        : node,
      input,
      rules,
    );
    return r;
  },
};
