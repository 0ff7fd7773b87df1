// Expected: exit 1 (stuck). After kafka PR 15235.
// Only another voter's message renews the leader's quorum timer, so a sole voter resigns in every election timeout.

import { stepDown } from "quorate";

/** The voters and learners that the member has applied. */
function membership(node, rules) {
  const start = node.log.base.membership;
  if (start === undefined) return { voters: rules.members, learners: [] };
  let { voters, learners } = start;
  for (const { change, last } of node.log.runs) {
    if (change === undefined || last > node.applied) continue;
    const edit = (ids, kind) =>
      ids.filter((id) => id !== change.member).concat(change.kind === kind ? [change.member] : []);
    [voters, learners] = [edit(voters, "addVoter"), edit(learners, "addLearner")];
  }
  return { voters, learners };
}

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const isCheck =
      input.kind === "tick" && node.role === "leader" && result.node.electionElapsed === 0;
    return isCheck && membership(node, rules).voters.length === 1
      ? stepDown(result, input, rules)
      : result;
  },
};
