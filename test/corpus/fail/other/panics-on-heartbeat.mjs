// A follower panics on every heartbeat. The livelock that follows is only a symptom.
import { isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return isMessage(input, "MsgHeartbeat") ? { ...result, panic: "unexpected heartbeat" } : result;
  },
};
