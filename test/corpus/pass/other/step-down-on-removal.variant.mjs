// A member that has applied its own removal becomes a follower, and stops its timers.
export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { id, log, commit } = result.node;
    const latest = log.runs.findLast(({ change, last }) => change?.member === id && last <= commit);
    if (latest?.change.kind !== "remove") return result;
    const follower = { role: "follower", lead: 0, progress: [], electionElapsed: 0 };
    return { ...result, node: { ...result.node, ...follower, heartbeatElapsed: 0 } };
  },
};
