// SAFE: a leader that resigns because its removal is committed tells the best voter to campaign.
// Source: jgroups-extras/jgroups-raft issue 246.
// a commits its removal, and sends MsgTimeoutNow to b, which has most of its log. b holds an ordinary
// election, only sooner. If the message is lost or b loses, the timeouts elect a leader as before.
import { send } from "quorate";

export const variant = {
  extends: "etcd-3.6+joint+append-time",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { role, term, commit, membership } = result.node;
    const hasResigned = node.role === "leader" && role !== "leader" && term === node.term;
    if (!hasResigned || commit <= node.commit || membership === undefined) return result;
    const [heir] = node.progress
      .filter(({ id }) => id !== node.id && membership.voters.includes(id))
      .sort((a, b) => b.match - a.match);
    return send(result, heir.id, "MsgTimeoutNow");
  },
};
