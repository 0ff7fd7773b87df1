// hashicorp/raft 634: a leader resigns after half an election timeout without a quorum. It computes that limit at its start.
// Expected: PASS, with more resignations on a slow network. A leader whose followers answer at once must stay.
import { appliedMembership, stepDown, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { limit: 0, silent: [] },
  init: (node, rules) => ({ own: { limit: Math.ceil(rules.electionTick / 2), silent: [] } }),
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const limit = input.kind === "restart" ? Math.ceil(rules.electionTick / 2) : node.own.limit;
    if (result.node.role !== "leader") return update(result, { own: { limit, silent: [] } });
    const age = (id) =>
      Math.min(limit + 1, (node.own.silent[id - 1] ?? 0) + Number(input.kind === "tick"));
    const silent = rules.members.map((id) =>
      id === node.id || input.message?.from === id ? 0 : age(id),
    );
    const { voters } = appliedMembership(result.node, rules);
    if (2 * voters.filter((id) => silent[id - 1] <= limit).length > voters.length)
      return update(result, { own: { limit, silent } });
    return update(stepDown(result, input, rules), { own: { limit, silent: [] } });
  },
};
