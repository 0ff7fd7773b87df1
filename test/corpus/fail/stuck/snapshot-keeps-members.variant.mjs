// STUCK: a member that installs a snapshot keeps the membership that it had before.
import { isMessage, appliedMembership, update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { log } = result.node;
    if (!isMessage(input, "MsgSnap") || log.base === node.log.base || !log.base.membership)
      return result;
    const membership = appliedMembership(node, rules);
    return update(result, { log: { ...log, base: { ...log.base, membership } } });
  },
};
