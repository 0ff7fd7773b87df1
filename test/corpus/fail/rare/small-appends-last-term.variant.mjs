// Expected: unsafe. The commit rule tests the term of the last entry, not of the one to commit, which allows Figure 8. The same patch sends one entry per append, and heartbeats that name the end of the log.
// Invented. Differs on many steps.
import { isMessage, lastEntry, update } from "quorate";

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

const rewrite = (result, type, fields) => ({
  ...result,
  sent: result.sent.map((m) => (m.type === type ? { ...m, ...fields(m) } : m)),
});

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const stepped = base(node, input, { ...rules, oneEntryPerAppend: true });
    const end = lastEntry(stepped.node);
    const result = rewrite(stepped, "MsgHeartbeat", () => ({
      index: end.index,
      logTerm: end.term,
    }));
    const { role, log, commit, progress, term } = result.node;
    if (role !== "leader" || !isMessage(input, "MsgAppResp") || end.term !== term) return result;
    const { voters } = membershipAt(log, commit, rules);
    const copies = progress.filter(({ id }) => voters.includes(id)).map(({ match }) => match);
    return update(result, {
      commit: Math.max(commit, copies.sort((a, b) => b - a)[voters.length >> 1]),
    });
  },
};
