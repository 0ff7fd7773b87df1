// UNSAFE (reads): the bug of read-any-ack, in one patch with the change of skip-commit-broadcast.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.message;
    if (m?.type === "MsgHeartbeatResp") {
      const context = node.reads?.pending.at(-1)?.context ?? "";
      return base(node, { ...input, message: { ...m, context } }, rules);
    }
    const result = base(node, input, rules);
    if (m?.type !== "MsgAppResp" || result.node.commit === node.commit) return result;
    return {
      ...result,
      sent: result.sent.filter((s) => s.type !== "MsgApp" || s.entries.length > 0),
    };
  },
};
