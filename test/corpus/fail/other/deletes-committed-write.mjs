// On each tick, a leader deletes the entries that follow the first run of its log.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (input.kind !== "tick" || node.role !== "leader") return result;
    const { log } = result.node;
    return update(result, { log: { ...log, runs: log.runs.slice(0, 1) } });
  },
};
