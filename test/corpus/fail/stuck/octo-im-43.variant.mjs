// Expected: exit 1 (stuck). After octo-im PR 43 (review finding).
// A member drops vote requests from anyone who is not a voter in the membership that it has applied.
// If the leader dies while only the new voter has applied its promotion, nobody can win.

import { ignore, isMessage } from "quorate";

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
    const isStranger =
      isMessage(input, "MsgVote", "MsgPreVote") &&
      !membership(node, rules).voters.includes(input.message.from);
    return isStranger ? ignore(node) : base(node, input, rules);
  },
};
