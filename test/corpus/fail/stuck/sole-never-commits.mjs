// A leader advances its commit index only when an answer arrives, so a cluster of one never commits.
// Expected: FAIL EventuallyCommitted or EventuallyRecovers.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  unsupported: ["membership"],
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return input.kind === "deliver" || result.node.commit <= node.commit
      ? result
      : update(result, { commit: node.commit });
  },
};
