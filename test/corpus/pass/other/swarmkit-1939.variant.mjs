// SAFE: a leader that is asked to remove itself hands over to an active voter, and drops the request.
// Source: moby/swarmkit pull request 1939.
// Asked to remove a, the leader a transfers to b, which removes a when the request is repeated.
// A transfer may start at any time, and any proposal may be lost, so this adds no new behavior.
import { appliedMembership, isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const change = isMessage(input, "MsgProp") ? input.message.entries[0]?.change : input.change;
    if (node.role !== "leader" || change?.kind !== "remove" || change.member !== node.id)
      return base(node, input, rules);
    const { voters } = appliedMembership(node, rules);
    const [heir] = node.progress
      .filter(({ id, recentActive }) => id !== node.id && recentActive && voters.includes(id))
      .sort((a, b) => b.match - a.match);
    const transfer = { kind: "transferLeader", to: heir?.id, draws: input.draws };
    return base(node, heir === undefined ? input : transfer, rules);
  },
};
