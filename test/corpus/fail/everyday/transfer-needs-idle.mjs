// The leader tells the target of a transfer to campaign only if that has its whole log at once.
// Expected: FAIL, NoTransferTimeoutOrStaleTarget. Right after a write, the transfer times out.
import { isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgAppResp")) return result;
    return { ...result, sent: result.sent.filter(({ type }) => type !== "MsgTimeoutNow") };
  },
};
