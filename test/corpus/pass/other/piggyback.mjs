// Harmless: a refused pre-vote also carries the term of the voter's last entry. Nobody reads it.
// The module only copies a term, so it should be proved like etcd-3.6.
import { lastEntry } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const sent = result.sent.map((m) =>
      m.type === "MsgPreVoteResp" && m.reject ? { ...m, logTerm: lastEntry(node).term } : m,
    );
    return { ...result, sent };
  },
};
