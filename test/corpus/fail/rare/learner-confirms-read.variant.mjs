// The heartbeat response of a member that began as a learner stands in for that of member 1 or 2.
import { isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const isLearner =
      isMessage(input, "MsgHeartbeatResp") &&
      input.message.context !== "" &&
      node.log.base.membership?.learners.includes(input.message.from);
    return base(
      node,
      isLearner ? { ...input, message: { ...input.message, from: node.id === 1 ? 2 : 1 } } : input,
      rules,
    );
  },
};
