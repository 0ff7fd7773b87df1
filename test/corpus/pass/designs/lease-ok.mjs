// Expected: PASS.
// For a while after a majority has answered its heartbeats, a leader answers reads alone.
// A member that restarts has forgotten what it answered, so it stays out of elections for a timeout.
import { appliedMembership, ignore, isMessage, termAt, update } from "quorate";

const none = { lease: 0, heard: [], revoked: false, quiet: 0 };

export const variant = {
  extends: "etcd-3.6+no-tick-advance",
  timing: { skew: 1, delay: 0 },
  own: none,
  step(node, input, rules, base) {
    const keep = (result, own) => update(result, { own: { ...none, ...own } });
    let { lease, heard, revoked, quiet } = node.own;
    if (input.kind === "restart")
      return keep(base(node, input, rules), { quiet: rules.electionTick });
    if (quiet > 0 && input.kind === "tick") return keep(ignore(node), { quiet: quiet - 1 });
    if (quiet > 0 && isMessage(input, "MsgPreVote", "MsgVote", "MsgTimeoutNow"))
      return ignore(node);
    if (input.kind === "readIndex" && lease > 0 && termAt(node, node.commit) === node.term)
      return { ...ignore(node), readStates: [{ index: node.commit, context: input.context }] };
    const result = base(node, input, rules);
    const next = result.node;
    if (next.role !== "leader") return keep(result, { quiet });
    if (revoked || next.leadTransferee !== 0) return keep(result, { revoked: true });
    if (input.kind === "tick") [lease, heard] = [Math.max(0, lease - 1), []];
    if (isMessage(input, "MsgHeartbeatResp") && input.message.term === next.term) {
      const { voters } = appliedMembership(next, rules);
      heard = voters.filter(
        (id) => id === next.id || id === input.message.from || heard.includes(id),
      );
      if (2 * heard.length > voters.length)
        [lease, heard] = [Math.max(0, rules.electionTick - 2), []];
    }
    return keep(result, { lease, heard });
  },
};
