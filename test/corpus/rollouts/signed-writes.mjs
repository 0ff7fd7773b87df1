// Broken in a mixture: forwarded writes must carry a signature. A new leader silently drops those of old followers.
import { ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  messages: { MsgProp: ["signed"] },
  step(node, input, rules, base) {
    if (isMessage(input, "MsgProp") && input.message.own?.signed !== true) return ignore(node);
    const r = base(node, input, rules);
    return {
      ...r,
      sent: r.sent.map((m) => (m.type === "MsgProp" ? { ...m, own: { signed: true } } : m)),
    };
  },
};
