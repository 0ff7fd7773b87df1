// On success, matchIndex = the leader's last index at the time of the reply.
const last = (log) => (log.runs.at(-1) ?? log.base).last;
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (m && m.type === "MsgAppResp" && !m.reject && node.role === "leader")
      return base(node, { ...input, message: { ...m, index: last(node.log) } }, rules);
    return base(node, input, rules);
  },
};
