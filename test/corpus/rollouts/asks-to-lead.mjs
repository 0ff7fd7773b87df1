// Correct: member 2 asks for the leadership whenever a heartbeat finds it with a committed log.
import { andThen, appliedMembership, isMessage, lastEntry } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { id, lead, commit } = result.node;
    if (id !== 2 || !isMessage(input, "MsgHeartbeat") || lead !== input.message.from) return result;
    const isVoter = appliedMembership(result.node, rules).voters.includes(id);
    if (!isVoter || commit !== lastEntry(result.node).index) return result;
    const request = { kind: "transferLeader", to: id, draws: input.draws };
    return andThen(result, (next) => base(next, request, rules));
  },
};
