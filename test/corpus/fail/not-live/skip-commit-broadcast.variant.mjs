// SAFE: no empty appends just to announce a commit index; the next heartbeat carries it.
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
