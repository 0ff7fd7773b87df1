import { lastEntry, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return input.kind === "restart"
      ? update(result, { commit: lastEntry(node).index + 1 })
      : result;
  },
};
