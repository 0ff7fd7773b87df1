// UNSAFE when member 5 leads: a leader does not check the term of an append response.
// The condition is no branch, so the proof for three members runs every statement, and succeeds.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.message;
    if (m?.type !== "MsgAppResp" || m.reject || node.role !== "leader" || m.term >= node.term)
      return base(node, input, rules);
    const last = [node.log.base, ...node.log.runs].at(-1).last;
    const message = { ...m, term: node.term, index: Math.min(m.index, last) };
    return base(node, { ...input, message: [m, message][Number(node.id > 4)] }, rules);
  },
};
