// A leader sends no empty append to announce a commit index, and leaves that to its next heartbeat.
// Expected: FAIL. After it has committed its own removal, it sends none.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (input.message?.type !== "MsgAppResp" || result.node.commit === node.commit) return result;
    return {
      ...result,
      sent: result.sent.filter((m) => m.type !== "MsgApp" || m.entries.length > 0),
    };
  },
};
