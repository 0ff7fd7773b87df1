// When its timer expires, a follower of a leader takes over in the same term, without an election.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (node.id !== 1 || node.lead === 0 || result.node.role !== "preCandidate") return result;
    const next = node.log.runs.at(-1).last + 1;
    const progress = rules.members.map((id) => ({
      id,
      match: 0,
      next,
      state: "probe",
      paused: false,
      recentActive: true,
      inflights: [],
    }));
    return { ...update(result, { role: "leader", lead: 1, votes: [], progress }), sent: [] };
  },
};
