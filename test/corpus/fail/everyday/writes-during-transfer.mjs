// The leader keeps accepting writes while it hands over.
// Expected: FAIL, NoTransferTimeoutOrStaleTarget. The target campaigns without the last entry, and cannot win.
import { update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const { leadTransferee } = node;
    if (input.kind !== "propose" || leadTransferee === 0) return base(node, input, rules);
    return update(base({ ...node, leadTransferee: 0 }, input, rules), { leadTransferee });
  },
};
