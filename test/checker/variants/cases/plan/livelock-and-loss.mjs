// Timeouts are not random, so votes can split forever. And with a small window of appends, which only
// the last steps of a sample have, the leader commits without waiting for anyone.
import { commitTo, lastEntry, update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = update(base(node, input, rules), { timeout: rules.electionTick });
    const isHasty = result.node.role === "leader" && rules.maxInflight <= 2;
    return isHasty ? commitTo(result, lastEntry(result.node).index, input, rules) : result;
  },
};
