// A leader sends no empty append to announce a commit, and leaves that to its heartbeats.
// Expected: FAIL. A leader that commits its own removal shuts down before its next heartbeat, so the others may
// lack a quorum for ever.
import { isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgAppResp") || input.message.reject) return result;
    const isReplicating = (id) =>
      result.node.progress.some((peer) => peer.id === id && peer.state === "replicate");
    const onlyAnnounces = ({ type, to, entries }) =>
      type === "MsgApp" && entries.length === 0 && isReplicating(to);
    return { ...result, sent: result.sent.filter((message) => !onlyAnnounces(message)) };
  },
};
