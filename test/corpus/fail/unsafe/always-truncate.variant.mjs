// A follower truncates after the last new entry even without a conflict.
const cut = (log, to) => ({
  base: log.base,
  runs: log.runs
    .filter((_, i) => (log.runs[i - 1] ?? log.base).last < to)
    .map((r) => ({ ...r, last: Math.min(r.last, to) })),
});
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const r = base(node, input, rules);
    if (
      m?.type !== "MsgApp" ||
      m.term !== r.node.term ||
      m.index < node.commit ||
      !r.sent.some((s) => s.type === "MsgAppResp" && !s.reject)
    )
      return r;
    return { ...r, node: { ...r.node, log: cut(r.node.log, m.entries.at(-1)?.last ?? m.index) } };
  },
};
