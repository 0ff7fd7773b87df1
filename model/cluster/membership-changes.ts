/** Decides which membership changes an operator may request of a leader. */

import { noNode } from "../raft/ids.ts";
import { canProposeConfChange } from "../raft/leader.ts";
import { lastIndex } from "../raft/log.ts";
import { isConfChangeInEffect, membershipOf } from "../raft/membership.ts";
import type { ConfChange, NodeState, Membership } from "../raft/node.ts";
import type { RaftRules } from "../raft/rules.ts";
import type { EveryField } from "../raft/update.ts";

/**
 * Returns the positions in a scenario's sequence of the changes that a leader would accept now. A
 * change is requested once its predecessor is applied, and again if a new leader has lost it. As in
 * etcd, a learner is promoted only once it has caught up (`isLearnerReady`).
 *
 * A sequence can return to an earlier membership, so several positions may qualify. The environment
 * allows only the operator's own (`ClusterEnvironment.requestedChanges`).
 */
export function findAcceptableChanges(
  node: NodeState,
  changes: readonly ConfChange[],
  rules: RaftRules,
): number[] {
  // A request that the leader drops could be repeated forever, with no time passing.
  const isRemoved = !node.progress.some(({ id }) => id === node.id);
  if (isRemoved || node.leadTransferee !== noNode || !canProposeConfChange(node)) return [];
  const membership = membershipOf(node, rules);
  return changes.flatMap((change, i) => {
    const isNext = i === 0 || isConfChangeInEffect(membership, changes[i - 1]!);
    const isPromotion = change.kind === "addVoter" && membership.learners.includes(change.member);
    const peer = node.progress.find(({ id }) => id === change.member);
    const isReady = !isPromotion || peer?.match === lastIndex(node.log);
    return isNext && isReady && !isConfChangeInEffect(membership, change) ? [i] : [];
  });
}

/**
 * Lists the changes that the budget `reconfigurations` allows: all that demote no voter, which
 * etcd's server never does, and leave at least one voter. They may be requested while another
 * change is pending, because it is Raft's task to refuse them.
 */
export function listArbitraryChanges(node: NodeState, rules: RaftRules): ConfChange[] {
  if (node.role !== "leader" || node.applied === undefined) return [];
  const { voters, learners }: EveryField<Membership, "voters" | "learners"> = membershipOf(
    node,
    rules,
  );
  return rules.members.flatMap((member): ConfChange[] => {
    if (voters.includes(member)) return voters.length > 1 ? [{ kind: "remove", member }] : [];
    const other = learners.includes(member) ? "remove" : "addLearner";
    return [
      { kind: "addVoter", member },
      { kind: other, member },
    ];
  });
}
