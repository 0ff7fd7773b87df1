// Expected: exit 1 (stuck). After RedisLabs/raft PR 2.
// A candidate whose log is wholly compacted announces a last term of 0, so that every voter refuses it.

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (result.node.log.runs.length > 0) return result;
    const sent = result.sent.map((message) =>
      message.type === "MsgVote" || message.type === "MsgPreVote"
        ? { ...message, logTerm: 0 }
        : message,
    );
    return { ...result, sent };
  },
};
