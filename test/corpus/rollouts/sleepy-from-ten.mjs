// As sleepy, but its heartbeats become too rare for an old follower only with a timeout of ten ticks or more.
const slow = (rules) => ({
  ...rules,
  electionTick: 2 * rules.electionTick,
  heartbeatTick: Math.max(1, 2 * rules.electionTick - 9),
});
export const variant = {
  extends: "etcd-3.6+no-tick-advance",
  init: (node) => ({ timeout: 2 * node.timeout }),
  step: (node, input, rules, base) =>
    base(node, { ...input, draws: input.draws.map((d) => 2 * d) }, slow(rules)),
};
