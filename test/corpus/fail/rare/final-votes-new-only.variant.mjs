// In joint consensus, a candidate needs only a majority of the new voters.
import { appliedMembership, deliverToSelf, isMessage, update } from "quorate";
export const variant = {
  extends: "etcd-3.6+joint",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { voters, outgoing } = appliedMembership(result.node, rules);
    const { role, votes } = result.node;
    if (!outgoing || !isMessage(input, "MsgVoteResp") || role !== "candidate") return result;
    const granted = votes.filter((vote) => vote.granted && voters.includes(vote.from));
    if (2 * granted.length <= voters.length) return result;
    const all = rules.members.map((from) => ({ from, granted: true }));
    return deliverToSelf(
      update(result, { votes: all }),
      { type: "MsgVoteResp" },
      input,
      rules,
      base,
    );
  },
};
