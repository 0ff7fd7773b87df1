// Voters skip the log comparison in a leader transfer, because the old leader has vouched for the candidate.
const last = (log) => log.runs.at(-1) ?? log.base;

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (m?.type === "MsgVote" && m.context === "CampaignTransfer")
      return base(
        node,
        { ...input, message: { ...m, logTerm: last(node.log).term, index: last(node.log).last } },
        rules,
      );
    return base(node, input, rules);
  },
};
