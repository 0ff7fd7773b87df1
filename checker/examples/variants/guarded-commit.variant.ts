// Based on etcd-io/raft#140 and #139: heartbeats carry the leader's uncapped commit index, and a
// follower uses that index only if its last log entry is from the leader's term.

import type { VariantModule } from "quorate";

import { variant as eagerCommit } from "./eager-commit.variant.ts";

export const variant: VariantModule = {
  extends: "etcd-3.4",
  step(node, input, rules, base) {
    if (input.kind !== "deliver" || input.message.type !== "MsgHeartbeat") {
      return eagerCommit.step(node, input, rules, base);
    }
    const { message } = input;
    const end = node.log.runs.at(-1) ?? node.log.base;
    const commit = end.term === message.term ? Math.min(message.commit, end.last) : 0;
    return base(node, { ...input, message: { ...message, commit } }, rules);
  },
};
