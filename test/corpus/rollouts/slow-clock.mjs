// Correct alone: the same library, with a tick that is electionTick + 1 times as long.
import { ignore, isMessage, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { phase: 0 },
  init: () => ({}),
  step(node, input, rules, base) {
    if (input.kind === "transferLeader" || isMessage(input, "MsgTransferLeader"))
      return ignore(node);
    if (input.kind !== "tick") return base(node, input, rules);
    const phase = node.own.phase < rules.electionTick ? node.own.phase + 1 : 0;
    return update(phase === 0 ? base(node, input, rules) : ignore(node), { own: { phase } });
  },
};
