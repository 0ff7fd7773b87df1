// On success, matchIndex = nextIndex - 1, although nextIndex is advanced optimistically.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const m = input.kind === "deliver" ? input.message : null;
    const p = m && node.progress.find((p) => p.id === m.from);
    if (m && m.type === "MsgAppResp" && !m.reject && p && p.next - 1 > m.index)
      return base(node, { ...input, message: { ...m, index: p.next - 1 } }, rules);
    return base(node, input, rules);
  },
};
