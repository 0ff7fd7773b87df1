// Off by one (commit + 1): skips the term check of an append, on a path for catching up over several terms.
const termAt = (log, i) => log.runs.find((r) => r.last >= i)?.term;
export const variant = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const m = input.message;
    const catchesUp =
      m?.type === "MsgApp" &&
      m.entries.length > 1 &&
      m.entries[0].term === m.logTerm &&
      m.commit >= m.entries[1].last;
    const trusted =
      catchesUp &&
      m.index <= node.commit + 1 &&
      termAt(node.log, m.index + 1) === termAt(node.log, m.index) &&
      node.vote === 0;
    const logTerm = (trusted && termAt(node.log, m.index)) || m?.logTerm;
    return base(node, m ? { ...input, message: { ...m, logTerm } } : input, rules);
  },
};
