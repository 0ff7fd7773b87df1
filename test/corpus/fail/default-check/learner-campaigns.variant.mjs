// A learner campaigns when its timeout expires (after etcd-io/raft db54973).
import { lastEntry, send, update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { voters, learners = [] } = node.log.base.membership ?? {};
    if (input.kind !== "tick" || result.node.electionElapsed < node.timeout) return result;
    if (!learners.includes(node.id) || node.log.runs.some(({ change }) => change)) return result;
    const { index, term: logTerm } = lastEntry(node);
    const candidate = {
      role: "candidate",
      term: node.term + 1,
      vote: node.id,
      lead: 0,
      votes: [],
      electionElapsed: 0,
    };
    return voters.reduce(
      (sum, to) => send(sum, to, "MsgVote", { index, logTerm }),
      update(result, candidate),
    );
  },
};
