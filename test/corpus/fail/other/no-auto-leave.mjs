// The flag autoLeave is lost when a change is encoded, so joint consensus never ends by itself.
export const variant = {
  extends: "etcd-3.6+joint",
  step: (node, input, rules, base) =>
    base(
      node,
      input.change?.kind === "enterJoint"
        ? { ...input, change: { ...input.change, autoLeave: false } }
        : input,
      rules,
    ),
};
