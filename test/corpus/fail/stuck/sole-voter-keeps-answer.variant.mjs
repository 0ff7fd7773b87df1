// A sole voter does not send the answer to a read that a learner has forwarded (after etcd-io/raft 92bfec1).
import { isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgReadIndex")) return result;
    return { ...result, sent: result.sent.filter(({ type }) => type !== "MsgReadIndexResp") };
  },
};
