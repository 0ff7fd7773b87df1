// Member N waits N - 1 extra election timeouts before it campaigns.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    if (
      input.kind !== "tick" ||
      node.role === "leader" ||
      node.electionElapsed >= node.id * rules.electionTick - 1
    )
      return base(node, input, rules);
    return { node: { ...node, electionElapsed: node.electionElapsed + 1 }, sent: [], events: [] };
  },
};
