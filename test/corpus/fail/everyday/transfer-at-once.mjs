// The leader tells the target of a transfer to campaign, without sending it the entries that it lacks.
// Expected: FAIL, NoTransferTimeoutOrStaleTarget. The target deposes the leader, and cannot win.
import { send } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const target = result.node.leadTransferee;
    if (target === 0 || target === node.leadTransferee) return result;
    return send({ ...result, sent: [] }, target, "MsgTimeoutNow");
  },
};
