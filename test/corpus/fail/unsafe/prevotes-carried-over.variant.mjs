// The tally is not cleared between the pre-vote and the vote.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const r = base(node, input, rules);
    if (m?.type !== "MsgPreVoteResp" || r.node.role !== "candidate" || node.role !== "preCandidate")
      return r;
    const won = base(
      r.node,
      { ...input, message: { ...m, type: "MsgVoteResp", term: r.node.term } },
      rules,
    );
    return { ...won, sent: [...r.sent, ...won.sent], events: [...r.events, ...won.events] };
  },
};
