// A voter ignores a candidate that is more than 300 entries ahead, so nobody wins an election that needs its vote.
import { ignore, isMessage, lastEntry } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const isFarAhead =
      isMessage(input, "MsgVote", "MsgPreVote") &&
      input.message.index > lastEntry(node).index + 300;
    return isFarAhead ? ignore(node) : base(node, input, rules);
  },
};
