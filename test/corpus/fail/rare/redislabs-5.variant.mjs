// Expected: unsafe. A leader that is no longer a voter still counts its own copy, so it commits on a minority of the voters.
// After RedisLabs/raft PR 5.
import { isMessage, lastEntry, update } from "quorate";

const termAt = ({ base, runs }, index) =>
  [base, ...runs].find(({ last }) => index >= base.last && index <= last)?.term;

function membershipAt({ base, runs }, index, rules) {
  let { voters, learners } = base.membership ?? { voters: rules.members, learners: [] };
  for (const { change, last } of runs) {
    if (!change || last > index) continue;
    const edit = (ids, kind) =>
      rules.members.filter((id) =>
        id === change.member ? change.kind === kind : ids.includes(id),
      );
    [voters, learners] = [edit(voters, "addVoter"), edit(learners, "addLearner")];
  }
  return { voters, learners };
}

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { role, log, commit, progress, id, term } = result.node;
    if (role !== "leader" || !isMessage(input, "MsgAppResp")) return result;
    const { voters } = membershipAt(log, commit, rules);
    const others = progress.filter((peer) => peer.id !== id && voters.includes(peer.id));
    const copies = [lastEntry(result.node).index, ...others.map((peer) => peer.match)];
    const index = copies.sort((a, b) => b - a)[voters.length >> 1];
    return update(result, { commit: Math.max(commit, termAt(log, index) === term ? index : 0) });
  },
};
