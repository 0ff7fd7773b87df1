// Correct: a leader appends a no-op on every tick. Followers learn of a commit with the next message that it would send anyway.
import { andThen, isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (node.role !== "leader" || result.node.role !== "leader") return result;
    if (input.kind === "tick")
      return andThen(result, (next) => base(next, { kind: "propose", draws: input.draws }, rules));
    if (!isMessage(input, "MsgAppResp", "MsgHeartbeatResp")) return result;
    // A leader that commits its own removal sends no further message.
    if (node.log.runs.some(({ change, last }) => change && last > node.commit)) return result;
    // If a full window of appends is lost, only an empty one can resume replication.
    const isPaused = node.progress.some(({ id, paused }) => id === input.message.from && paused);
    if (isPaused && isMessage(input, "MsgHeartbeatResp")) return result;
    return {
      ...result,
      sent: result.sent.filter((m) => m.type !== "MsgApp" || m.entries.length > 0),
    };
  },
};
