// A duplicated vote is counted twice (unsafe with 5 members only).
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const other = rules.members.find((id) => node.votes.every((v) => v.from !== id));
    if (m && m.type === "MsgVoteResp" && other && node.votes.some((v) => v.from === m.from))
      return base(node, { ...input, message: { ...m, from: other } }, rules);
    return base(node, input, rules);
  },
};
