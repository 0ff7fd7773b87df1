// STUCK: a candidate that hears from the leader of its own term takes its entries, but stays a candidate.
// Source: Open vSwitch, ovs-discuss of March 2020 (message 49811) and patch 1250116.
// a and b campaign in one term, and a wins. One refusal to b is lost. From then on, b serves no client.
import { isMessage, update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const isFromLeader =
      isMessage(input, "MsgApp", "MsgHeartbeat", "MsgSnap") && input.message.term === node.term;
    return node.role === "candidate" && isFromLeader
      ? update(result, { role: "candidate", votes: node.votes })
      : result;
  },
};
