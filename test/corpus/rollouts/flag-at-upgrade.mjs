// As gated-prevote, but correct: every start writes the flag.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.4+prevote",
  own: { hasPreVote: false },
  durable: ["hasPreVote"],
  init: () => ({ own: { hasPreVote: true } }),
  step(node, input, rules, base) {
    const result = base(node, input, { ...rules, preVote: node.own.hasPreVote });
    return input.kind === "restart" ? update(result, { own: { hasPreVote: true } }) : result;
  },
};
