// A leader counts learners toward the majority that commits an entry.

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    if (r.node.role !== "leader" || input.kind !== "deliver" || input.message.type !== "MsgAppResp")
      return r;
    const matches = r.node.progress.map((p) => p.match).sort((a, b) => b - a);
    const index = matches[Math.floor(matches.length / 2)];
    const run = r.node.log.runs.find((x) => x.last >= index);
    const commit = index > r.node.commit && run?.term === r.node.term ? index : r.node.commit;
    return { ...r, node: { ...r.node, commit } };
  },
};
