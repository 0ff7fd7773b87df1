// Safe: a leader that is deposed by a mere reply campaigns again at once, as in a transfer.
// It is not live: like its base, it can livelock.
import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (
      node.role !== "leader" ||
      result.node.role !== "follower" ||
      input.kind !== "deliver" ||
      input.message.type !== "MsgAppResp"
    )
      return result;
    // Deposed by a mere reply: campaign again at once.
    const timeoutNow = { ...input.message, type: "MsgTimeoutNow" as const };
    const again = base(result.node, { ...input, message: timeoutNow }, rules);
    return {
      ...again,
      sent: [...result.sent, ...again.sent],
      events: [...result.events, ...again.events],
    };
  },
};
