// Unsafe: a leader that has heard from a quorum in this period answers a read at once.
import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (input.kind !== "readIndex" || node.role !== "leader") return base(node, input, rules);
    const active = node.progress.filter(
      ({ id, recentActive }) => id === node.id || recentActive,
    ).length;
    const end = node.log.runs.at(-1) ?? node.log.base;
    if (active * 2 <= node.progress.length || node.commit !== end.last)
      return base(node, input, rules);
    return {
      node,
      sent: [],
      events: [],
      readStates: [{ context: input.context, index: node.commit }],
    };
  },
};
