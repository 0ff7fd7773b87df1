// A follower forgets its leader whenever it is asked for a pre-vote, so the lease no longer protects a healthy leader.
import { isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step: (node, input, rules, base) =>
    base(
      node.role === "follower" && isMessage(input, "MsgPreVote") ? { ...node, lead: 0 } : node,
      input,
      rules,
    ),
};
