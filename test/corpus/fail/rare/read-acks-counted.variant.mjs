// Expected: unsafe. Confirmations of a read are counted, not collected by sender. With four or five voters, one follower that answers twice is a quorum.
// Invented.
import { isMessage } from "quorate";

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
    if (!isMessage(input, "MsgHeartbeatResp") || input.message.term !== node.term || !node.reads)
      return base(node, input, rules);
    const { from, context } = input.message;
    const { voters } = membershipAt(node.log, node.commit, rules);
    const pending = node.reads.pending.map((read) => {
      const matches = context === read.context || context === String(read.number);
      if (!matches || !voters.includes(from) || !read.acks.includes(from)) return read;
      const extra = voters.filter((id) => !read.acks.includes(id)).slice(0, 1);
      return { ...read, acks: [...read.acks, ...extra].sort() };
    });
    return base({ ...node, reads: { ...node.reads, pending } }, input, rules);
  },
};
