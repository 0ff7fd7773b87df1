// stuck/cockroach-12323 with its bug intact. It only omits the empty append that announces a commit.
import { lastEntry } from "quorate";

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (input.message?.type === "MsgAppResp") {
      const r = base(node, input, rules);
      if (r.node.commit > node.commit)
        return { ...r, sent: r.sent.filter((m) => m.type !== "MsgApp" || m.entries.length > 0) };
    }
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
