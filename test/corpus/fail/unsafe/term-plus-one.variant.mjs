// On a vote request of a higher term: currentTerm++ instead of currentTerm = request.term.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const r = base(node, input, rules);
    return m?.type === "MsgVote" && r.node.term > node.term
      ? { ...r, node: { ...r.node, term: node.term + 1 } }
      : r;
  },
};
