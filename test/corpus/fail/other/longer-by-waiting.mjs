import { update, ignore } from "quorate";
export const variant = {
  extends: "etcd-3.1.4",
  step(node, input, rules, base) {
    // The same protocol as longer.mjs: a member waits 10 ticks beyond the timeout that it has drawn.
    const waits =
      input.kind === "tick" &&
      node.role !== "leader" &&
      node.electionElapsed + 1 < node.timeout + 10;
    return waits
      ? update(ignore(node), { electionElapsed: node.electionElapsed + 1 })
      : base(node, input, rules);
  },
};
