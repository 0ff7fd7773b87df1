// A follower whose log is at least as long as the snapshot only moves its commit index; it does not compare the term.
const last = (log) => log.runs.at(-1) ?? log.base;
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
    if (
      m?.type === "MsgSnap" &&
      m.term >= node.term &&
      m.index > node.commit &&
      m.index <= last(node.log).last
    )
      return base(node, { ...input, message: { ...m, logTerm: termAt(node.log, m.index) } }, rules);
    return base(node, input, rules);
  },
};
