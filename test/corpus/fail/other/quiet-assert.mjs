// Followers do not forward writes. A false assertion: a pre-vote is answered within half an election timeout.
import { ignore } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (input.kind === "propose" && node.role !== "leader")
      return { ...ignore(node), error: "no forwarding" };
    const r = base(node, input, rules);
    return input.kind === "tick" &&
      r.node.role === "preCandidate" &&
      r.node.electionElapsed > rules.electionTick >> 1
      ? { ...r, panic: "no answer" }
      : r;
  },
};
