// A leader that sees a higher term in an append response takes that term and stays in office.
export const variant = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    if (m?.type !== "MsgAppResp" || m.term <= node.term || node.role !== "leader")
      return base(node, input, rules);
    return base({ ...node, term: m.term }, { kind: "propose", draws: input.draws }, rules);
  },
};
