// Expected: livelock with a way out, and no leader ever flaps. A member resets its timer when it refuses a pre-vote to a
// LONGER log of an OLDER term. It needs conflicting logs and a member down: the stale member can keep the only electable one quiet.
import { isMessage, lastEntry, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgPreVote") || result.node.role !== "follower") return result;
    const end = lastEntry(node);
    return input.message.logTerm < end.term && input.message.index > end.index
      ? update(result, { electionElapsed: 0 })
      : result;
  },
};
