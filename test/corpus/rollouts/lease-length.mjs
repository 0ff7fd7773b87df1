// After sofa-jraft#372: a lease lasts as long as the leader's own setting says, but each follower keeps
// its promise for as long as its setting says. `factor` is that setting, in election timeouts.
import { appliedMembership, ignore, isMessage, termAt, update } from "quorate";
const none = { left: [], isRevoked: false, wait: 0 };
function hasLease(node, rules) {
  if (node.role !== "leader" || node.own.isRevoked) return false;
  const isPromised = ({ voters }) =>
    2 * voters.filter((id) => id === node.id || node.own.left[id - 1] > 0).length > voters.length;
  const membership = appliedMembership(node, rules);
  return isPromised(membership) && isPromised(membership.outgoing ?? membership);
}
export const lease = (factor) => ({
  extends: "etcd-3.6+no-tick-advance",
  timing: { skew: 1, delay: 0 },
  own: none,
  init: () => ({}),
  step(node, input, rules, base) {
    const { left, isRevoked, wait } = node.own;
    const length = factor * rules.electionTick;
    if (
      input.kind === "readIndex" &&
      hasLease(node, rules) &&
      termAt(node, node.commit) === node.term
    )
      return { ...ignore(node), readStates: [{ index: node.commit, context: input.context }] };
    if (
      wait > 0 &&
      isMessage(input, "MsgPreVote", "MsgVote") &&
      input.message.context !== "CampaignTransfer"
    )
      return ignore(node);
    // The election timer begins to run once only one timeout of the promise is left.
    const result =
      input.kind === "tick" && wait > rules.electionTick ? ignore(node) : base(node, input, rules);
    const keep = (own) => update(result, { own: { ...none, ...own } });
    const sends = (type) => result.sent.some((message) => message.type === type);
    const age = (ticks = 0) => Math.max(0, ticks - Number(input.kind === "tick"));
    if (input.kind === "restart" || sends("MsgHeartbeatResp")) return keep({ wait: length });
    if (result.node.role !== "leader") return keep({ wait: age(wait) });
    if (isRevoked || sends("MsgTimeoutNow")) return keep({ isRevoked: true });
    const from =
      isMessage(input, "MsgHeartbeatResp") &&
      input.message.term === node.term &&
      input.message.from;
    return keep({
      left: rules.members.map((id) => (id === from ? length - 2 : age(left[id - 1]))),
    });
  },
});
