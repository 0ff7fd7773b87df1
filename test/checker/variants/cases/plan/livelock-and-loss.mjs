// Timeouts are not random, so votes can split forever. And with four voters, two suffice to commit,
// which loses data only after a membership change. After wenweihu86/raft-java issue 21.
import { appliedMembership, commitTo, termAt, update } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = update(base(node, input, rules), { timeout: rules.electionTick });
    const { role, progress, term } = result.node;
    const { voters } = appliedMembership(result.node, rules);
    if (role !== "leader" || voters.length !== 4) return result;
    const matches = progress.filter(({ id }) => voters.includes(id)).map(({ match }) => match);
    const middle = matches.sort((a, b) => a - b)[2];
    return termAt(result.node, middle) === term ? commitTo(result, middle, input, rules) : result;
  },
};
