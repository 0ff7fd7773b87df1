// Control: the leader lease is not checked. This is safe.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (m && (m.type === "MsgVote" || m.type === "MsgPreVote"))
      return base(node, { ...input, message: { ...m, context: "CampaignTransfer" } }, rules);
    return base(node, input, rules);
  },
};
