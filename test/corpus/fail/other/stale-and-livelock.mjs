// Serves stale reads, and also livelocks like its base.
export const variant = {
  extends: "etcd-3.4",
  step: (node, input, rules, base) =>
    base(
      node,
      input,
      input.kind === "deliver" || input.kind === "readIndex"
        ? { ...rules, readOnly: "leaseBased" }
        : rules,
    ),
};
