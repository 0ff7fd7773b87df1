// Correct: a leader hands over to member 2 as soon as that answers a heartbeat and has its log.
import { andThen, appliedMembership, isMessage, lastEntry } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const r = base(node, input, rules);
    const n = r.node;
    if (
      n.role !== "leader" ||
      n.leadTransferee !== 0 ||
      !isMessage(input, "MsgHeartbeatResp") ||
      input.message.from !== 2
    )
      return r;
    if (
      n.commit !== lastEntry(n).index ||
      n.progress.find((p) => p.id === 2)?.match !== n.commit ||
      !appliedMembership(n, rules).voters.includes(2)
    )
      return r;
    return andThen(r, (next) =>
      base(next, { kind: "transferLeader", to: 2, draws: input.draws }, rules),
    );
  },
};
