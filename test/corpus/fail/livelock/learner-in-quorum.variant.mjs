// Expected: flaps. The quorum check needs a majority of ALL members, learners included, but counts only voters as heard.
// Two voters and two learners, or three voters and a learner with a voter down, lose every leader.
import { stepDown, ignore } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (
      input.kind !== "tick" ||
      node.role !== "leader" ||
      result.node.role !== "leader" ||
      result.node.electionElapsed !== 0
    )
      return result;
    const { voters, learners } = membership(node, rules);
    if (learners.length === 0) return result;
    const heard = node.progress.filter(
      (p) => voters.includes(p.id) && (p.id === node.id || p.recentActive),
    );
    return 2 * heard.length > voters.length + learners.length
      ? result
      : stepDown(ignore(node), input, rules);
  },
};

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
