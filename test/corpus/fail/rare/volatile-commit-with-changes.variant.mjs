// The commit index is volatile, so a restart also goes back to an old membership.

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    return base(
      input.kind === "restart" ? { ...node, commit: node.log.base.last } : node,
      input,
      rules,
    );
  },
};
