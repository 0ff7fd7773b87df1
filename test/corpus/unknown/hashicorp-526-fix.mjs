// Source: hashicorp/raft PR 526, the fix: the term of a learner that asks for a vote is adopted.
// This port is probably broken: a voter with an uncommitted removal ignores the only member that could win.
// The terms then diverge, so no search can confirm it.
import { appliedMembership, ignore, isMessage, send, stepDown } from "quorate";

export const variant = {
  extends: "raft-basic+paper-timer",
  step(node, input, rules, base) {
    const { message } = input;
    if (
      isMessage(input, "MsgVote") &&
      !appliedMembership(node, rules).voters.includes(message.from)
    ) {
      const { learners } = appliedMembership(node, rules);
      const unwinnable = { ...input, message: { ...message, logTerm: 0, index: 0 } };
      return learners.includes(message.from) ? base(node, unwinnable, rules) : ignore(node);
    }
    if (isMessage(input, "MsgApp", "MsgHeartbeat") && message.term < node.term)
      return send(ignore(node), message.from, "MsgAppResp", { reject: true });
    if (isMessage(input, "MsgAppResp") && message.term > node.term)
      return node.role === "leader" ? stepDown(ignore(node), input, rules) : ignore(node);
    return base(node, input, rules);
  },
};
