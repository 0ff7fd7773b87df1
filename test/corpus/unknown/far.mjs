import { isMessage, lastEntry } from "quorate";
// A voter takes over the term of a pre-candidate that is more than 1,000 entries behind.
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgPreVote") || lastEntry(node).index - input.message.index <= 1000)
      return base(node, input, rules);
    return base(
      node,
      { ...input, message: { ...input.message, type: "MsgVote", context: "CampaignTransfer" } },
      rules,
    );
  },
};
