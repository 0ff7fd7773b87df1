// In joint consensus, a majority of the new voters wins a pre-vote or an election.
import { appliedMembership, deliverToSelf, update } from "quorate";
export const variant = {
  extends: "etcd-3.6+joint",
  step(node, input, rules, base) {
    let result = base(node, input, rules);
    for (const [role, type] of [
      ["preCandidate", "MsgPreVoteResp"],
      ["candidate", "MsgVoteResp"],
    ]) {
      const { voters, outgoing } = appliedMembership(result.node, rules);
      const granted = result.node.votes.filter(
        (vote) => vote.granted && voters.includes(vote.from),
      );
      if (!outgoing || result.node.role !== role || 2 * granted.length <= voters.length) continue;
      const all = rules.members.map((from) => ({ from, granted: true }));
      result = deliverToSelf(update(result, { votes: all }), { type }, input, rules, base);
    }
    return result;
  },
};
