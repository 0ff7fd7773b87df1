// STUCK: a member ignores vote requests from a candidate that is not in its membership.
// Source: sofastack/sofa-jraft issue 940.
// While b is cut off, a adds d to a, b and c, and removes c. Then a stops. b and d are a majority, but
// b has never heard of d and ignores it, and b's own log is too short to win.
import { appliedMembership, ignore, isMessage } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (!isMessage(input, "MsgVote", "MsgPreVote")) return base(node, input, rules);
    const { voters, learners } = appliedMembership(node, rules);
    const isKnown = [...voters, ...learners].includes(input.message.from);
    return isKnown ? base(node, input, rules) : ignore(node);
  },
};
