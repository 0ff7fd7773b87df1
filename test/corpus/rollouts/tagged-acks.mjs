// A leader accepts the answer to a heartbeat only with a checksum. Old followers send none, so it fails its
// quorum check.
import { ignore, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  messages: { MsgHeartbeatResp: ["hasChecksum"] },
  step(node, input, rules, base) {
    if (isMessage(input, "MsgHeartbeatResp") && !input.message.own?.hasChecksum)
      return ignore(node);
    const result = base(node, input, rules);
    const tag = (m) => (m.type === "MsgHeartbeatResp" ? { ...m, own: { hasChecksum: true } } : m);
    return { ...result, sent: result.sent.map(tag) };
  },
};
