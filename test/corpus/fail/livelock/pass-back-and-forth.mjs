// STUCK: an unhealthy leader hands over to the first of the voters with the best log, healthy or not.
// Source: optimism (op-conductor) pull request 18697.
// Members 1 and 2 are unhealthy, and pass the leadership back and forth. Member 3 is never asked.
import { andThen, appliedMembership } from "quorate";

const unhealthy = [1, 2];

export const variant = {
  extends: "etcd-3.6",
  step(node, input, rules, base) {
    const result = base(node, input, rules);
    const { role, leadTransferee, progress } = result.node;
    if (
      input.kind !== "tick" ||
      role !== "leader" ||
      leadTransferee !== 0 ||
      !unhealthy.includes(node.id)
    )
      return result;
    const { voters } = appliedMembership(result.node, rules);
    const [best] = progress
      .filter(({ id }) => id !== node.id && voters.includes(id))
      .sort((x, y) => y.match - x.match);
    return best
      ? andThen(result, (next) =>
          base(next, { kind: "transferLeader", to: best.id, draws: input.draws }, rules),
        )
      : result;
  },
};
