// After a review of octo-im#43: a member votes only for a candidate with its own version of the
// configuration. An old member sends none, which reads as 0.
import { ignore, isMessage } from "quorate";
const asks = (type) => type === "MsgVote" || type === "MsgPreVote";
export const variant = {
  extends: "etcd-3.6",
  messages: { MsgVote: ["version"], MsgPreVote: ["version"] },
  step(node, input, rules, base) {
    const isAsked = isMessage(input, "MsgVote", "MsgPreVote");
    if (isAsked && (input.message.own?.version ?? 0) !== 1) return ignore(node);
    const result = base(node, input, rules);
    return {
      ...result,
      sent: result.sent.map((m) => (asks(m.type) ? { ...m, own: { version: 1 } } : m)),
    };
  },
};
