// UNSAFE (snapshots): installing a snapshot always discards the whole log, even acknowledged entries after it.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.message;
    if (m?.type !== "MsgSnap" || m.term < node.term || m.index <= node.commit)
      return base(node, input, rules);
    const result = base(node, input, rules);
    const snapshot = { ...node.log.base, term: m.logTerm, last: m.index };
    const log = {
      base: { ...snapshot, ...result.node.log.base, term: m.logTerm, last: m.index },
      runs: [],
    };
    return { ...result, node: { ...result.node, log } };
  },
};
