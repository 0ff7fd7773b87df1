// Keeps the election timer running when it rejects a candidate that lacks a COMMITTED entry.
import { isMessage, update } from "quorate";
export const variant = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgVote") || node.role === "leader") return result;
    const rejected = result.sent.some(({ reject }) => reject);
    return rejected && input.message.index < node.commit
      ? update(result, { electionElapsed: node.electionElapsed })
      : result;
  },
};
