/**
 * Chooses the members that take part in a random operation, such as those that receive a write.
 *
 * Raft's safety rests on the overlap of quorums, so bugs show in groups that are just large enough or
 * just too small: of five members, exactly three or exactly two. A uniformly random subset would often
 * be neither.
 */

import { difference } from "es-toolkit";

import { evenChancePercent } from "#checker/core/random.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { isLogAtLeastAsUpToDate, lastIndex, lastTerm } from "#model/raft/log.ts";
import { isPromotable, membershipOf, votersOf } from "#model/raft/membership.ts";
import type { NodeState, RaftLog } from "#model/raft/node.ts";
import { hasQuorumTo, quorumSizeOf } from "#model/raft/quorum.ts";
import type { QuorumPurpose } from "#model/raft/rules.ts";
import type { ModelNemesis } from "./nemesis.ts";

/**
 * Picks the group that the messages of `member` will reach: everyone, a minimal quorum, or a random
 * subset.
 */
export function pickGroup(nemesis: ModelNemesis, member: NodeId): readonly NodeId[] {
  const { random, rules, profile } = nemesis;
  const { members } = rules;
  if (random.chance(profile.connected)) return members;
  if (random.chance(evenChancePercent)) return pickQuorum(nemesis, member, members, "commit");
  if (random.chance(evenChancePercent)) {
    // One voter too few, plus all non-voters. This is a quorum only for a variant that wrongly counts
    // non-voters.
    const tooFewVoters = pickQuorum(nemesis, member, members).slice(0, -1);
    return [...tooFewVoters, ...difference(members, votersOf(nemesis.node(member), rules))];
  }
  if (random.chance(evenChancePercent)) return [member, random.pick(members)];
  return members.filter((id) => id === member || random.chance(evenChancePercent));
}

/**
 * Returns `member` and just enough of the `allowed` voters for a quorum, or all of them if they are too
 * few.
 */
export function pickQuorum(
  nemesis: ModelNemesis,
  member: NodeId,
  allowed: readonly NodeId[],
  purpose: QuorumPurpose = "elect",
): NodeId[] {
  const { random, rules, runner } = nemesis;
  const node = nemesis.node(member);
  const membership = membershipOf(node, rules);
  const others = votersOf(node, rules).filter((id) => id !== member && allowed.includes(id));
  const group = [member];
  // If `member` is not a voter, count it anyway, as a variant with that bug would.
  const isEnough = (): boolean =>
    isPromotable(node, rules)
      ? hasQuorumTo(purpose, runner, membership, (id) => group.includes(id))
      : group.length >= quorumSizeOf(membership);
  while (others.length > 0 && !isEnough()) group.push(random.take(others));
  return group;
}

/**
 * Picks a leader in `leaderPercent` percent of the calls, and otherwise any member.
 *
 * @returns Undefined if it wants a leader, and there is none.
 */
export function pickMember(nemesis: ModelNemesis, leaderPercent: number): NodeId | undefined {
  const { random } = nemesis;
  if (!random.chance(leaderPercent)) return random.pick(nemesis.rules.members);
  const leaders = nemesis.execution.nodes.filter(({ role }) => role === "leader");
  if (leaders.length < 2) return leaders[0]?.id;
  if (random.chance(evenChancePercent)) return leaders.sort((a, b) => b.term - a.term)[0]!.id;
  return random.pick(leaders).id;
}

/**
 * Lists the *supporters* of a member: the `available` voters whose logs allow them to vote for it.
 *
 * @returns Null if they are too few to elect it, or if it may not campaign.
 */
export function listSupporters(
  { execution, runner, rules }: ModelNemesis,
  node: NodeState,
  available = execution.nodes,
): NodeId[] | null {
  const voters = votersOf(node, rules);
  const supporters = available
    .filter(({ id, log }) => voters.includes(id) && isAsUpToDate(node.log, log))
    .map(({ id }) => id);
  const canWin =
    isPromotable(node, rules) &&
    hasQuorumTo("elect", runner, membershipOf(node, rules), (id) => supporters.includes(id));
  return canWin ? supporters : null;
}

export const isAsUpToDate = (log: RaftLog, other: RaftLog): boolean =>
  isLogAtLeastAsUpToDate(other, lastTerm(log), lastIndex(log));
