// IMPURE: after 3,000 calls, which a closure counts, a restart forgets the vote.
import { update } from "quorate";
export const variant = (() => {
  let n = 0;
  return {
    extends: "etcd-3.6",
    step(node, input, rules, base) {
      const r = base(node, input, rules);
      return ++n > 3000 && input.kind === "restart" ? update(r, { vote: 0 }) : r;
    },
  };
})();
