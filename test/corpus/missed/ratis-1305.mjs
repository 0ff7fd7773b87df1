// Source: apache/ratis PR 420 (RATIS-1305, commit 371fbfe36).
// A leader whose whole log is compacted tells every follower to install a snapshot, with each heartbeat, even if
// the follower has everything. That goes on until the next write.
// Expected: FAIL, because a quiet, healthy cluster sends snapshots forever.
// A plain check passes it, because that breaks no property. The comparison with its base says that it is worse.
import { send } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { base: compacted, runs } = result.node.log;
    if (input.kind !== "tick" || runs.length > 0) return result;
    const { last: index, term: logTerm, membership } = compacted;
    const peers = result.sent.filter(({ type }) => type === "MsgHeartbeat").map(({ to }) => to);
    return peers.reduce(
      (all, to) => send(all, to, "MsgSnap", { index, logTerm, ...(membership && { membership }) }),
      result,
    );
  },
};
