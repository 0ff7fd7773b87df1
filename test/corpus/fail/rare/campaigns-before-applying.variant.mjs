// A member campaigns although it has not applied all membership changes (etcd-io/raft cd227fb undone).
import { update } from "quorate";

export const variant = {
  extends: "etcd-3.7",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!result.events.some(({ kind }) => kind === "changeNotApplied")) return result;
    const unaware = base({ ...node, commit: node.applied }, input, rules);
    return update(unaware, { commit: Math.max(node.commit, unaware.node.commit) });
  },
};
