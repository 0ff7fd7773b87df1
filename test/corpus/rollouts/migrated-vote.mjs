// Correct: as moved-vote, but a member that finds the new store empty reads the old one.
import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6",
  own: { stored: 0 },
  durable: ["stored"],
  init: ({ vote }) => ({ own: { stored: vote } }),
  step(node, input, rules, base) {
    const vote = node.own.stored || node.vote;
    const result = base(input.kind === "restart" ? { ...node, vote } : node, input, rules);
    return update(result, { own: { stored: result.node.vote } });
  },
};
