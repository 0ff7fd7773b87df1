import { ignore, isMessage, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { beats: 0 },
  init: (node) =>
    (node.role === "follower" && node.lead !== 0 ? [0, 1, 2, 3] : [0]).map((beats) => ({
      own: { beats },
    })),
  step(node, input, rules, base) {
    // A follower is more patient with a leader from which it has had three heartbeats.
    const extra = node.own.beats === 3 && input.kind === "tick" ? 2 * rules.electionTick : 0;
    if (node.electionElapsed + 1 < node.timeout + extra && extra > 0)
      return update(ignore(node), { electionElapsed: node.electionElapsed + 1 });
    const result = base(node, input, rules);
    const follows = result.node.role === "follower" && result.node.lead !== 0;
    return update(result, {
      own: {
        beats: follows ? Math.min(3, node.own.beats + Number(isMessage(input, "MsgHeartbeat"))) : 0,
      },
    });
  },
};
