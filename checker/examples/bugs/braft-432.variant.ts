// Based on braft#432: a member stops campaigning as soon as its log removes it. Until that is
// committed, its log may be the only one that can win.

import { ignore, isMessage, update, type VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.6+joint+append-time",
  step(node, input, rules, base) {
    const { id, role, membership } = node;
    if (role === "leader" || membership === undefined) return base(node, input, rules);
    const isVoter = membership.voters.includes(id) || membership.outgoing?.voters.includes(id);
    if (isVoter) return base(node, input, rules);
    if (isMessage(input, "MsgTimeoutNow")) return ignore(node);
    if (input.kind !== "tick") return base(node, input, rules);
    const electionElapsed = Math.min(node.electionElapsed + 1, rules.electionTick);
    return update(ignore(node), { electionElapsed });
  },
};
