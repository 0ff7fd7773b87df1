// A member never answers an append or heartbeat of a lower term. So after a rejoin it campaigns
// forever, while the others ignore it and keep their leader. Expected: FAIL ElectionRounds.
import { ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.1.4",
  step(node, input, rules, base) {
    const old =
      (isMessage(input, "MsgApp") || isMessage(input, "MsgHeartbeat")) &&
      input.message.term < node.term;
    return old ? ignore(node) : base(node, input, rules);
  },
};
