// Branch-free: commits at the second highest match index, and (harmless) keeps the timer on a rejected vote.
const termAt = (log, i) =>
  i === log.base.last
    ? log.base.term
    : i < log.base.last
      ? 0
      : (log.runs.find((r) => i <= r.last)?.term ?? 0);

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const r = base(node, input, rules);
    if (r.sent.some((s) => s.type === "MsgVoteResp" && s.reject) && node.role !== "leader")
      return { ...r, node: { ...r.node, electionElapsed: node.electionElapsed } };
    if (m?.type !== "MsgAppResp" || r.node.role !== "leader") return r;
    const i = r.node.progress.map((p) => p.match).sort((a, b) => b - a)[1];
    return {
      ...r,
      node: {
        ...r.node,
        commit: Math.max(r.node.commit, termAt(r.node.log, i) === r.node.term ? i : 0),
      },
    };
  },
};
