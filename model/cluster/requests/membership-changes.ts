/**
 * Decides which membership changes an operator may request of a leader.
 *
 * A scenario can plan a sequence, such as "add a learner, promote it, remove the old member". Each
 * change is then requested when a careful operator would. Or it can allow a budget of arbitrary
 * changes, which may come at any time, even a bad one.
 */

import { noNode, type NodeId } from "#model/raft/ids.ts";
import { canProposeConfChange } from "#model/raft/leader.ts";
import { lastIndex } from "#model/raft/log.ts";
import {
  isChangeValid,
  isConfChangeInEffect,
  listSingleChanges,
  membershipOf,
} from "#model/raft/membership.ts";
import type {
  ConfChange,
  JointChange,
  Membership,
  NodeState,
  SingleChange,
} from "#model/raft/node.ts";
import { allowsJointChanges, type RaftRules } from "#model/raft/rules.ts";

/**
 * Returns the positions in a scenario's sequence of the changes that a leader would accept now. A
 * change is requested once its predecessor is applied, and again if a new leader has lost it. As in
 * etcd, a learner is promoted only once it has caught up (`isLearnerReady`).
 *
 * A sequence can return to an earlier membership, so several positions may qualify. The environment
 * allows only the one that the operator has reached (`ClusterEnvironment.requestedChanges`).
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
  const membership = membershipOf(node, rules);
  const { voters, outgoing } = membership;
  const byMember = rules.members.map((member) => listChangesOfMember(member, membership));
  const single = byMember
    .flat()
    .filter(({ member }) => voters.length > 1 || member !== voters[0])
    .filter(
      ({ kind, member }) =>
        allowsJointChanges(rules) || kind !== "addLearner" || !voters.includes(member),
    );
  if (!allowsJointChanges(rules)) return single;
  const joint = outgoing === undefined ? listJointChanges(byMember, voters) : [];
  return [...single, ...joint, { kind: "leaveJoint" }];
}

/**
 * Lists the two changes of one member. It is a voter, a learner or neither, and can become either of
 * the other two.
 */
function listChangesOfMember(member: NodeId, { voters, learners }: Membership): SingleChange[] {
  const first = voters.includes(member) ? "remove" : "addVoter";
  const second = learners.includes(member) ? "remove" : "addLearner";
  return [
    { kind: first, member },
    { kind: second, member },
  ];
}

/**
 * Lists the joint changes to every other membership that has a voter, with and without `autoLeave`. We
 * omit those after which a single voter is still the only one: in joint consensus, etcd serves a read
 * only on another member's response, and that may never come.
 */
function listJointChanges(
  byMember: readonly SingleChange[][],
  voters: readonly NodeId[],
): JointChange[] {
  const combinations = byMember.reduce<SingleChange[][]>(
    (all, ofMember) =>
      all.flatMap((combination) => [
        combination,
        ...ofMember.map((change) => [...combination, change]),
      ]),
    [[]],
  );
  function isAllowed(combination: readonly SingleChange[]): boolean {
    if (combination.some(({ kind }) => kind === "addVoter")) return true;
    const keepsVoter = voters.some((id) => combination.every(({ member }) => member !== id));
    return combination.length > 0 && keepsVoter && voters.length > 1;
  }
  return combinations
    .filter(isAllowed)
    .flatMap((changes) =>
      [true, false].map((autoLeave): JointChange => ({ kind: "enterJoint", changes, autoLeave })),
    );
}
