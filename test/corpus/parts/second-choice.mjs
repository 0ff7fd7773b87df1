// Unsafe, but only with the second choice of init.
import { isMessage } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { forgets: false },
  init: () => [{}, { own: { forgets: true } }],
  step: (node, input, rules, base) =>
    base(
      node.own.forgets && isMessage(input, "MsgVote") ? { ...node, vote: 0 } : node,
      input,
      rules,
    ),
};
