// STUCK: a new leader promotes a learner at once, even one that is down, and so loses its majority.
import { andThen, appliedMembership } from "quorate";

export const variant = {
  extends: "etcd-3.6+append-time",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (node.role === "leader" || result.node.role !== "leader") return result;
    const [member] = appliedMembership(result.node, rules).learners;
    if (member === undefined || node.log.runs.some(({ change }) => change)) return result;
    const promotion = { ...input, kind: "propose", change: { kind: "addVoter", member } };
    return andThen(result, (next) => base({ ...next, pendingConfIndex: 0 }, promotion, rules));
  },
};
