/** Gives probabilities to the model's choice of whether a timeout expires. */

import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import type { NodeState } from "#model/raft/node.ts";

/**
 * Returns the chance that a timeout which is still open expires on the next tick.
 *
 * etcd draws a timeout uniformly from [electionTick, 2 × electionTick) at every reset, whereas the
 * model keeps only a lower bound b until a tick reaches it. The timeout is then uniform on
 * [b, 2 × electionTick), so it expires with probability 1 / (2 × electionTick - b). That gives the
 * same distribution, because draws are independent and nothing but a tick reads the timeout.
 */
export function computeExpiryChance(cluster: ClusterTransitionSystem, node: NodeState): number {
  const { id, role, electionElapsed, timeout, timeoutOpen } = node;
  const { electionTick } = cluster.memberRules[id - 1]!;
  const reachesBound = role !== "leader" && timeoutOpen && electionElapsed + 1 >= timeout;
  return (
    cluster.steps.expiryProbability(node) ?? (reachesBound ? 1 / (2 * electionTick - timeout) : 0)
  );
}
