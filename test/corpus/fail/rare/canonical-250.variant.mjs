// UNSAFE: a snapshot holds the latest membership, which may be uncommitted, and cannot be undone.
// Source: canonical/raft issue 250.
// a leads a to d, appends the removal of d, and sends b a snapshot without d. c wins the next term,
// and commits the addition of e with d and e. b then wins with only a's vote, and lacks that entry.
export const variant = {
  extends: "etcd-3.6+append-time",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { membership } = result.node;
    if (membership === undefined) return result;
    const sent = result.sent.map((message) =>
      message.type === "MsgSnap" ? { ...message, membership } : message,
    );
    return { ...result, sent };
  },
};
