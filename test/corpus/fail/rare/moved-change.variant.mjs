// Unsafe: a follower that rejects an append truncates its log. If it does so inside a run, the
// membership change of that run moves to an earlier entry, whose index and term stay the same.
import { isMessage, lastEntry, update } from "quorate";

export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgApp") || !result.sent.some(({ reject }) => reject)) return result;
    const { index } = input.message;
    if (index > lastEntry(node).index || index <= node.commit) return result;
    const runs = node.log.runs
      .filter((_, i) => (node.log.runs[i - 1] ?? node.log.base).last < index - 1)
      .map((run) => ({ ...run, last: Math.min(run.last, index - 1) }));
    return update(result, { log: { ...node.log, runs } });
  },
};
