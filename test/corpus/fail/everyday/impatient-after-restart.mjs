// Member 1 skips the pre-vote once it has heard no leader for two timeouts since its restart.
// Expected: FAIL: if it restarts while it is cut off, it deposes the leader on its return.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { tries: 0 },
  init: () => ({}),
  step(node, input, rules, base) {
    const result = base(node, input, node.own.tries === 3 ? { ...rules, preVote: false } : rules);
    if (input.kind === "restart") return update(result, { own: { tries: node.id === 1 ? 1 : 0 } });
    if (result.node.lead !== 0 || result.node.role === "candidate")
      return update(result, { own: { tries: 0 } });
    const asks = node.own.tries > 0 && result.sent.some((m) => m.type === "MsgPreVote");
    return asks ? update(result, { own: { tries: Math.min(3, node.own.tries + 1) } }) : result;
  },
};
