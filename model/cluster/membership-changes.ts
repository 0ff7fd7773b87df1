/** Decides which membership changes an operator may request of a leader. */

import { noNode, type NodeId } from "../raft/ids.ts";
import { canProposeConfChange } from "../raft/leader.ts";
import { lastIndex } from "../raft/log.ts";
import {
  isChangeValid,
  isConfChangeInEffect,
  listSingleChanges,
  membershipOf,
} from "../raft/membership.ts";
import type { ConfChange, JointChange, NodeState, SingleChange } from "../raft/node.ts";
import { allowsJointChanges, type RaftRules } from "../raft/rules.ts";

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
  const isReady = ({ kind, member }: SingleChange): boolean =>
    kind !== "addVoter" ||
    !membership.learners.includes(member) ||
    node.progress.find(({ id }) => id === member)?.match === lastIndex(node.log);
  return changes.flatMap((change, i) => {
    const isNext = i === 0 || isConfChangeInEffect(membership, changes[i - 1]!);
    const isDue =
      isNext && isChangeValid(membership, change) && !isConfChangeInEffect(membership, change);
    return isDue && listSingleChanges<SingleChange>(change).every(isReady) ? [i] : [];
  });
}

/**
 * Lists the changes that the budget `reconfigurations` allows. All leave at least one voter. Unless
 * the rules allow joint changes, none demotes a voter, which etcd's server never does. A change may
 * be requested at the wrong time, as while another is pending, because it is Raft's task to refuse it.
 */
export function listArbitraryChanges(node: NodeState, rules: RaftRules): ConfChange[] {
  if (node.role !== "leader" || node.applied === undefined) return [];
  const { voters, learners, outgoing } = membershipOf(node, rules);
  const exits = allowsJointChanges(rules) ? voterExits : voterExits.slice(0, 1);
  const single = rules.members.flatMap((member): ConfChange[] => {
    if (voters.includes(member))
      return voters.length > 1 ? exits.map((kind) => ({ kind, member })) : [];
    const other = learners.includes(member) ? "remove" : "addLearner";
    return [
      { kind: "addVoter", member },
      { kind: other, member },
    ];
  });
  if (!allowsJointChanges(rules)) return single;
  const joint = outgoing === undefined ? listJointChanges(rules.members, voters) : [];
  return [...single, ...joint, { kind: "leaveJoint" }];
}

const voterExits = ["remove", "addLearner"] as const;

/** Lists the joint changes to every other set of voters. The voters that go are all removed, or all demoted. */
function listJointChanges(members: readonly NodeId[], voters: readonly NodeId[]): JointChange[] {
  const subsets = members.reduce<NodeId[][]>(
    (all, id) => all.flatMap((ids) => [ids, [...ids, id]]),
    [[]],
  );
  return subsets.flatMap((ids) => {
    if (ids.length === 0 || ids.join() === voters.join()) return [];
    const exits = ids.some((id) => voters.includes(id)) ? voterExits : voterExits.slice(0, 1);
    return exits.flatMap((exit) => {
      const changes = ids.map((member): SingleChange => ({
        kind: voters.includes(member) ? exit : "addVoter",
        member,
      }));
      return [true, false].map((autoLeave): JointChange => ({
        kind: "enterJoint",
        changes,
        autoLeave,
      }));
    });
  });
}
