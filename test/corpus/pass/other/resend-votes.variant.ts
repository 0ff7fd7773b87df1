// Safe: on each tick, a candidate repeats its vote request to members that have not answered.
import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (input.kind !== "tick" || result.node.role !== "candidate" || result.sent.length > 0)
      return result;
    const end = node.log.runs.at(-1) ?? node.log.base;
    const silent = rules.members.filter((id) => !node.votes.some(({ from }) => from === id));
    const sent = silent.map((to) => ({
      type: "MsgVote" as const,
      from: node.id,
      to,
      term: node.term,
      logTerm: end.term,
      index: end.last,
      commit: 0,
      reject: false,
      rejectHint: 0,
      entries: [],
      context: "",
    }));
    return { ...result, sent };
  },
};
