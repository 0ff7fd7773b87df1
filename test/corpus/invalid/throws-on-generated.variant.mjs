// Throws on a state that never occurs.
export const variant = {
  extends: "etcd-3.5",
  step(node, input, rules, base) {
    if (
      node.role === "follower" &&
      node.electionElapsed === node.timeout &&
      input.kind === "propose"
    )
      throw new Error("expired timer");
    return base(node, input, rules);
  },
};
