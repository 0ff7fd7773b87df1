import { campaign } from "quorate";
// A member that turns a candidate down campaigns at once instead of waiting for its timer.
export const variant = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (input.message?.type === "MsgVote" && result.sent.some((m) => m.reject))
      return campaign(result, input, rules);
    return result;
  },
};
