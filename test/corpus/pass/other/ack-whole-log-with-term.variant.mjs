// Safe: a follower reports its last entry in each acceptance, and the leader counts it only if it has that entry.
import { isMessage, lastEntry } from "quorate";

const termAt = ({ log }, index) =>
  index < log.base.last
    ? 0
    : ([log.base, ...log.runs].find(({ last }) => index <= last)?.term ?? 0);
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    if (isMessage(input, "MsgAppResp") && !input.message.reject && input.message.logTerm > 0) {
      const m = input.message;
      return base(
        node,
        {
          ...input,
          message: { ...m, index: termAt(node, m.index) === m.logTerm ? m.index : m.rejectHint },
        },
        rules,
      );
    }
    const result = base(node, input, rules);
    if (!isMessage(input, "MsgApp") || input.message.term < node.term) return result;
    const { term: logTerm, index } = lastEntry(result.node);
    return {
      ...result,
      sent: result.sent.map((m) => (m.reject ? m : { ...m, index, logTerm, rejectHint: m.index })),
    };
  },
};
