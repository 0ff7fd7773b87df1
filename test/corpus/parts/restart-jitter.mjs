import { update } from "quorate";
export const variant = {
  extends: "etcd-3.6+no-tick-advance",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    return input.kind === "restart"
      ? update(result, { electionElapsed: input.draws[1] - rules.electionTick })
      : result;
  },
};
