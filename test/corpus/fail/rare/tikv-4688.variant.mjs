// Expected: unsafe. A read joins the confirmation round that is under way, whose answers may be older than the read and than a new leader.
// After tikv PR 4688, without its lease.
import { ignore } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const open = node.reads?.pending.at(-1);
    if (input.kind !== "readIndex" || open === undefined) return base(node, input, rules);
    const joined = { ...open, context: input.context, from: 0, index: node.commit };
    return ignore({
      ...node,
      reads: { ...node.reads, pending: node.reads.pending.toSpliced(-1, 0, joined) },
    });
  },
};
