// tikv 8216: a resting follower saves its ticks up, and runs them when it wakes. A vote request wakes it, but drops them.
// It then still believes in the dead leader, and ignores the request. Here a follower wakes by itself at its timeout.
// Expected: PASS, and "worse" by about one election timeout after a dead leader.
import { isMessage, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { isResting: false },
  init: (node) => ({ own: { isResting: node.role === "follower" && node.lead !== 0 } }),
  step(node, input, rules, base) {
    const wakes = node.own.isResting && isMessage(input, "MsgPreVote", "MsgVote");
    const result = base(wakes ? { ...node, electionElapsed: 0 } : node, input, rules);
    const follows = result.node.role === "follower" && result.node.lead !== 0;
    return update(result, {
      own: {
        isResting: follows && !wakes && (node.own.isResting || isMessage(input, "MsgHeartbeat")),
      },
    });
  },
};
