// A member that rejects a vote keeps its timer running. It breaks nothing.
import { isMessage, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const rejected = isMessage(input, "MsgVote") && result.sent.some(({ reject }) => reject);
    return rejected && node.role !== "leader"
      ? update(result, { electionElapsed: node.electionElapsed })
      : result;
  },
};
