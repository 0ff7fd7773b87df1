// Source: the review of cockroachdb/cockroach PR 12323.
// Change: a leader whose followers have all caught up, and are all active, goes quiet: its election timer stands
// still, though heartbeats go on. Mistake: it also does so during a transfer, which only that timer aborts.
// Right verdict: stuck. MsgTimeoutNow is lost, and the leader refuses writes for ever.
// Expected: FAIL (EventuallyRecovers).
import { lastEntry } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (input.kind !== "tick" || node.role !== "leader" || node.leadTransferee === 0)
      return base(node, input, rules);
    // Only the quiet time during a transfer is modelled.
    const last = lastEntry(node).index;
    const isQuiet = node.progress.every(
      ({ match, recentActive }) => match === last && recentActive,
    );
    return base(isQuiet ? { ...node, electionElapsed: 0 } : node, input, rules);
  },
};
