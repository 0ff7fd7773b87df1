import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { appliedIndex: 0 },
  durable: ["appliedIndex"],
  init: (node) => ({ own: { appliedIndex: node.commit } }),
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (node.own.appliedIndex !== node.commit && input.kind !== "restart")
      return { ...result, panic: "applied differs from commit" };
    return update(result, { own: { appliedIndex: result.node.commit } });
  },
};
