// STUCK: a leader does not ask a voter that is being demoted to confirm a read.
// Source: scylladb/scylladb pull request 29226.
// a leads a and b, and demotes b by a joint change that ends only on request. The old half needs b's
// confirmation, which a never asks for. Writes commit, but no read returns while the cluster is joint.
export const variant = {
  extends: "etcd-3.6+joint+append-time",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const demoted = result.node.membership?.outgoing?.learners;
    if (demoted === undefined) return result;
    const sent = result.sent.map((message) =>
      message.type === "MsgHeartbeat" && demoted.includes(message.to)
        ? { ...message, context: "" }
        : message,
    );
    return { ...result, sent };
  },
};
