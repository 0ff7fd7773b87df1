// A leader commits an acknowledged entry of an earlier term (Raft Figure 8), but only if another
// entry of an earlier term follows it. Its log must therefore have at least three entries.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const { type, term, reject, index } = input.message ?? {};
    const isAck = type === "MsgAppResp" && !reject && node.role === "leader" && term === node.term;
    const isFollowed = node.log.runs.some((run) => run.term < node.term && run.last > index);
    const commits = isAck && isFollowed && index > node.commit;
    return base(commits ? { ...node, commit: index } : node, input, rules);
  },
};
