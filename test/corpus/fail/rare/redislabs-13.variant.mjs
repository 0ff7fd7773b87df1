// UNSAFE: if there is one voter, a leader commits at once, even if that voter is another member.
// Source: RedisLabs/raft pull request 13.
// a leads a and b, and appends its own removal. It is slow to apply that, so it goes on leading, and
// commits a write alone. b gets only the removal, elects itself, and commits another entry at that index.
import { commitTo, lastEntry } from "quorate";

export const variant = {
  extends: "etcd-3.6+append-time",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { role, membership } = result.node;
    if (node.role !== "leader" || role !== "leader" || membership?.voters.length !== 1)
      return result;
    const { index } = lastEntry(result.node);
    return index > lastEntry(node).index ? commitTo(result, index, input, rules) : result;
  },
};
