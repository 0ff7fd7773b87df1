// The fix of seaweedfs/raft PR 9: a state file holds term and vote. It is written after every step,
// and a restart takes the higher of its term and the last entry's.
// Expected: PASS. From an empty cluster it behaves exactly like its base.
import { lastEntry, update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { savedTerm: 0, savedVote: 0 },
  durable: ["savedTerm", "savedVote"],
  init: (node) => ({ own: { savedTerm: node.term, savedVote: node.vote } }),
  step(node, input, rules, base) {
    const loaded = {
      ...node,
      term: Math.max(node.own.savedTerm, lastEntry(node).term),
      vote: node.own.savedVote,
    };
    const result = base(input.kind === "restart" ? loaded : node, input, rules);
    return update(result, { own: { savedTerm: result.node.term, savedVote: result.node.vote } });
  },
};
