/**
 * Defines the random operations that make members disagree about who the voters are.
 *
 * One membership change at a time is safe, because a majority of the old voters overlaps every majority
 * of the new ones. But a member that is two changes behind may count {1, 2} as a majority of {1, 2, 3},
 * while the leader counts {3, 4, 5} as one of {1, 2, 3, 4, 5}. Each operation here steers toward such a
 * state, in which only the variant's safeguards prevent two leaders.
 */

import { difference, partition } from "es-toolkit";

import { evenChancePercent } from "#checker/core/random.ts";
import { listArbitraryChanges } from "#model/cluster/requests/membership-changes.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { lastIndex } from "#model/raft/log.ts";
import { applyConfChange, membershipOf, votersOf } from "#model/raft/membership.ts";
import type { ConfChange } from "#model/raft/node.ts";
import { hasQuorum, quorumSize } from "#model/raft/quorum.ts";
import { exchangeWithFaults } from "./deliveries.ts";
import { elect } from "./election-moves.ts";
import { pickGroup, pickQuorum } from "./groups.ts";
import type { ModelNemesis } from "./nemesis.ts";
import { isWithin, type MessageFilter } from "./network.ts";

/**
 * The operation "leaveBehind": a leader makes up to three membership changes that one follower misses.
 * That follower may then try to become leader with its outdated membership.
 */
export function leaveBehind(nemesis: ModelNemesis, leader: NodeId): void {
  const node = nemesis.node(leader);
  const followers = votersOf(node, nemesis.rules).filter((id) => id !== leader);
  if (node.role !== "leader" || followers.length === 0) return;

  const follower = nemesis.random.pick(followers);
  // profile.ts enables this operation only if members can apply entries late or lose power, so one of
  // these applies.
  if (nemesis.runner.start.setup.scenario.appliesLate) leaveUninformed(nemesis, leader, follower);
  else leaveWithTornWrites(nemesis, leader, follower);
}

/**
 * Keeps a follower from receiving the changes, from seeing them committed, or from applying them. A bug
 * like raft-rs#221 needs the last of these, two changes, and a leadership transfer.
 */
function leaveUninformed(nemesis: ModelNemesis, leader: NodeId, follower: NodeId): void {
  const { random, rules, draw } = nemesis;
  const missedStage = random.pick(["entries", "commit", "application", "application"] as const);
  const endBefore = lastIndex(nemesis.node(leader).log);
  const passes = {
    entries: ({ to }) => to !== follower,
    commit: ({ to, commit }) => to !== follower || commit <= endBefore,
    application: () => true,
  } satisfies Record<typeof missedStage, MessageFilter>;
  if (missedStage === "application")
    nemesis.apply({ kind: "pauseApply", member: follower, draw: 0 });
  changeOtherVoters(nemesis, leader, follower, passes[missedStage]);

  const transfers = random.chance(evenChancePercent);
  if (transfers) nemesis.apply({ kind: "transfer", member: leader, draw, to: follower });
  else if (random.chance(evenChancePercent))
    elect(nemesis, follower, pickQuorum(nemesis, follower, rules.members));
  exchangeWithFaults(nemesis, [leader, ...pickGroup(nemesis, follower)]);
}

/**
 * Cuts the follower's power during each append with which it catches up, and then lets it campaign with
 * whatever its disk has kept. Meanwhile, the old leader tries to commit a write with the members that
 * took no part in that election.
 */
function leaveWithTornWrites(nemesis: ModelNemesis, leader: NodeId, follower: NodeId): void {
  const { members } = nemesis.rules;
  // Let everyone catch up first. Only then does the leader send each later entry in its own append.
  nemesis.act("timeout", leader);
  nemesis.flush(() => true);
  changeOtherVoters(nemesis, leader, follower, ({ to }) => to !== follower);

  const missed = nemesis.network.takeDelayed(({ from, to }) => from === leader && to === follower);
  for (const message of missed) {
    nemesis.act("stallDisk", follower);
    nemesis.deliver(message);
    nemesis.losePower(follower);
  }

  const voters = pickQuorum(nemesis, follower, difference(members, [leader]));
  if (!elect(nemesis, follower, voters)) return;
  nemesis.act("propose", leader);
  nemesis.flush((message) => isWithin(difference(members, voters), message));
}

/**
 * Adds or removes one to three voters, other than `follower`. Only the messages for which `passes` is
 * true arrive.
 */
function changeOtherVoters(
  nemesis: ModelNemesis,
  leader: NodeId,
  follower: NodeId,
  passes: MessageFilter,
): void {
  const { random, rules, draw } = nemesis;
  // Quorums drift apart fastest if all changes go in one direction.
  const kind = random.pick(["addVoter", "remove"] as const);
  for (let left = random.pick([1, 2, 2, 3]); left > 0; left -= 1) {
    const changes = listArbitraryChanges(nemesis.node(leader), rules).filter(
      (change) => change.kind === kind && change.member !== follower,
    );
    if (changes.length === 0) return;
    nemesis.apply({ kind: "change", member: leader, draw, change: random.pick(changes) });
    nemesis.flush(passes);
  }
}

/**
 * The operation "divideJoint": a leader enters joint consensus, and only some of the new voters learn that this
 * is committed. They and the other members then each try to elect a leader and commit. That is safe only
 * because the new voters also need a majority of the old ones (Raft §6).
 */
export function divideJoint(nemesis: ModelNemesis, leader: NodeId): void {
  const { random, rules, draw } = nemesis;
  const split = pickJointSplit(nemesis, leader);
  if (split === null) return;

  const { change, informed } = split;
  const endBefore = lastIndex(nemesis.node(leader).log);
  nemesis.apply({ kind: "change", member: leader, draw, change });
  nemesis.flush(({ to, commit }) => informed.includes(to) || commit <= endBefore);

  for (const side of random.shuffle([informed, difference(rules.members, informed)]))
    if (side.length > 0) tryToCommitWithin(nemesis, side, leader);
}

/** Picks a joint change, and who learns of its commit: all new voters, or a bare majority of them. */
function pickJointSplit(nemesis: ModelNemesis, leader: NodeId) {
  const { random, rules } = nemesis;
  const node = nemesis.node(leader);
  const changes = listArbitraryChanges(node, rules).filter(({ kind }) => kind === "enterJoint");
  if (changes.length === 0) return null;

  const old = membershipOf(node, rules);
  if (!random.chance(evenChancePercent)) {
    const change = random.pick(changes);
    return { change, informed: applyConfChange(old, change).voters };
  }

  function listBareMajority(change: ConfChange): NodeId[] {
    const { voters } = applyConfChange(old, change);
    const [added, kept] = partition(voters, (id) => !old.voters.includes(id));
    return [...added, ...kept].slice(0, quorumSize(voters.length));
  }
  // Few changes leave the other side with a majority of the old voters, so those are preferred.
  const risky = changes.filter((each) => {
    const informed = listBareMajority(each);
    return hasQuorum(old, (id) => !informed.includes(id));
  });
  const change = random.pick(risky.length > 0 ? risky : changes);
  return { change, informed: listBareMajority(change) };
}

/** Lets one side of the split cluster commit an entry, under the old leader or a new one. */
function tryToCommitWithin(nemesis: ModelNemesis, side: readonly NodeId[], leader: NodeId): void {
  const { random, rules } = nemesis;
  const member =
    side.includes(leader) && random.chance(evenChancePercent) ? leader : random.pick(side);
  if (member === leader && random.chance(evenChancePercent)) {
    nemesis.act("propose", leader);
  } else {
    // Often let the pre-votes reach everyone. Otherwise a failed pre-vote would mask a bug in counting
    // the real votes.
    const preVoters = random.chance(evenChancePercent) ? side : rules.members;
    elect(nemesis, member, side, preVoters);
  }
  nemesis.flush((message) => isWithin(side, message));
}
