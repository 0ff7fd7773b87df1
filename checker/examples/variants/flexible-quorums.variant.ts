// Flexible quorums, after https://github.com/sofastack/sofa-jraft/pull/1017. Of N voters, two fifths
// commit an entry, and so many elect a leader that one of them has it. Every membership change goes
// through joint consensus, because a single change no longer keeps the old and new quorums overlapping.
// Raft's proof needs only that a quorum to elect meets every quorum. The two sizes add up to N + 1,
// and the one to elect is a majority.

import type { VariantModule } from "quorate";

export const variant: VariantModule = {
  extends: "etcd-3.6+joint+append-time",
  quorum({ purpose, ids, voters }) {
    const toCommit = Math.ceil((2 * voters.length) / 5);
    return ids.length >= (purpose === "commit" ? toCommit : voters.length - toCommit + 1);
  },
  step(node, input, rules, base) {
    if (input.kind !== "propose" || input.change === undefined || !("member" in input.change))
      return base(node, input, rules);
    const change = { kind: "enterJoint", changes: [input.change], autoLeave: true } as const;
    return base(node, { ...input, change }, rules);
  },
};
