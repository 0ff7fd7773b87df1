// DEADLOCKS reads: a leader confirms one read at a time, and its periodic heartbeats do not repeat the request, so one lost heartbeat blocks all reads.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const isRead = input.kind === "readIndex" || input.message?.type === "MsgReadIndex";
    if (isRead && node.reads?.pending.length) return { node, sent: [], events: [] };
    const result = base(node, input, rules);
    if (input.kind !== "tick") return result;
    return {
      ...result,
      sent: result.sent.map((m) => (m.type === "MsgHeartbeat" ? { ...m, context: "" } : m)),
    };
  },
};
