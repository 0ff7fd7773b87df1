// Based on etcd-io/raft#140 and #139: heartbeats carry the leader's uncapped commit index, and a
// follower uses that index only if its last log entry is from the leader's term. That is safe, because
// its whole log is then a prefix of the leader's.

import { isMessage, lastEntry, type VariantModule } from "quorate";

import { variant as eagerCommit } from "./eager-commit.variant.ts";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgHeartbeat")) return eagerCommit.step!(node, input, rules, base);
    const { message } = input;
    const end = lastEntry(node);
    const commit = end.term === message.term ? Math.min(message.commit, end.index) : 0;
    return base(node, { ...input, message: { ...message, commit } }, rules);
  },
};
