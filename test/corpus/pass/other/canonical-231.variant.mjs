// SAFE: a leader that has appended its own removal accepts no more proposals.
// Source: canonical/raft pull request 231.
// a appends its removal and drops a write. Either the removal commits and a resigns, or a loses its
// quorum and resigns. The next leader takes the write. If a wins again, its empty entry commits the removal.
import { ignore, isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6+append-time",
  step(node, input, rules, base) {
    const isProposal = input.kind === "propose" || isMessage(input, "MsgProp");
    const isLeaving = node.role === "leader" && node.membership?.voters.includes(node.id) === false;
    return isProposal && isLeaving ? ignore(node) : base(node, input, rules);
  },
};
