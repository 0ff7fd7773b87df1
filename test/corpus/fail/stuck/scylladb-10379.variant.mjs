// Source: scylladb/scylladb issue 10379 (pull request 10380).
// Mistake: a non-voter whose timer expires forgets its leader. Only appends, snapshots and reads name
// the leader; plain heartbeats stand for the failure detector, which does not. In an idle cluster the
// non-voter never finds the leader again, so every write, read or promotion sent through it hangs.
// Expected: exit 1 (progress).
import { appliedMembership, isMessage, update } from "quorate";

export const variant = {
  extends: "etcd-3.6+append-time",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (node.role !== "follower" || !appliedMembership(node, rules).learners.includes(node.id))
      return result;
    const hasExpired = input.kind === "tick" && result.node.electionElapsed >= rules.electionTick;
    const isPing =
      isMessage(input, "MsgHeartbeat") && input.message.context === "" && node.lead === 0;
    return hasExpired || isPing ? update(result, { lead: 0 }) : result;
  },
};
