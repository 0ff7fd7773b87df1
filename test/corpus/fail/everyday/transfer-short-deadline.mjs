// Expected: FAIL NoTransferTimeoutOrStaleTarget. A target that had to catch up is never told to campaign, and the leader
// gives up one tick before etcd would.
import { isMessage, update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (isMessage(input, "MsgAppResp"))
      return { ...result, sent: result.sent.filter(({ type }) => type !== "MsgTimeoutNow") };
    const isLate = input.kind === "tick" && result.node.electionElapsed >= rules.electionTick - 1;
    return isLate ? update(result, { leadTransferee: 0 }) : result;
  },
};
