/**
 * The moves that make members disagree about who the voters are.
 *
 * One change at a time is safe, because a majority of the old voters overlaps every majority of the new
 * ones. But a member that is two changes behind may count {1, 2} as a majority of {1, 2, 3}, while the
 * leader counts {3, 4, 5} as one of {1, 2, 3, 4, 5}. Each move here steers toward such a state, from which
 * only the variant's safeguards prevent two leaders.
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
 * The move "leaveBehind": a leader makes up to three changes that one voter, the *laggard*, misses. The
 * laggard may then try to take over, with its outdated membership.
 */
export function leaveBehind(nemesis: ModelNemesis, leader: NodeId): void {
  const node = nemesis.node(leader);
  const followers = votersOf(node, nemesis.rules).filter((id) => id !== leader);
  if (node.role !== "leader" || followers.length === 0) return;

  const laggard = nemesis.random.pick(followers);
  // The profile has this move only if members apply entries late, or lose power.
  if (nemesis.runner.start.setup.scenario.appliesLate) leaveUninformed(nemesis, leader, laggard);
  else leaveWithTornWrites(nemesis, leader, laggard);
}

/**
 * The laggard does not get the changes, does not see them committed, or does not apply them. A bug like
 * raft-rs#221 needs the last of these, two changes and a transfer.
 */
function leaveUninformed(nemesis: ModelNemesis, leader: NodeId, laggard: NodeId): void {
  const { random, rules, draw } = nemesis;
  const misses = random.pick(["entries", "commit", "application", "application"] as const);
  const endBefore = lastIndex(nemesis.node(leader).log);
  const passes = {
    entries: ({ to }) => to !== laggard,
    commit: ({ to, commit }) => to !== laggard || commit <= endBefore,
    application: () => true,
  } satisfies Record<typeof misses, MessageFilter>;
  if (misses === "application") nemesis.apply({ kind: "pauseApply", member: laggard, draw: 0 });
  changeOtherVoters(nemesis, leader, laggard, passes[misses]);

  const transfers = random.chance(evenChancePercent);
  if (transfers) nemesis.apply({ kind: "transfer", member: leader, draw, to: laggard });
  else if (random.chance(evenChancePercent))
    elect(nemesis, laggard, pickQuorum(nemesis, laggard, rules.members));
  exchangeWithFaults(nemesis, [leader, ...pickGroup(nemesis, laggard)]);
}

/**
 * The laggard loses power in each step in which it catches up, and then campaigns from what its disk has
 * kept. The leader tries to commit a write with the members that were not asked for their votes.
 */
function leaveWithTornWrites(nemesis: ModelNemesis, leader: NodeId, laggard: NodeId): void {
  const { members } = nemesis.rules;
  // A leader sends each entry by itself only to a member that has caught up.
  nemesis.act("timeout", leader);
  nemesis.flush(() => true);
  changeOtherVoters(nemesis, leader, laggard, ({ to }) => to !== laggard);

  const missed = nemesis.network.takeDelayed(({ from, to }) => from === leader && to === laggard);
  for (const message of missed) {
    nemesis.act("stallDisk", laggard);
    nemesis.deliver(message);
    nemesis.losePower(laggard);
  }

  const voters = pickQuorum(nemesis, laggard, difference(members, [leader]));
  if (!elect(nemesis, laggard, voters)) return;
  nemesis.act("propose", leader);
  nemesis.flush((message) => isWithin(difference(members, voters), message));
}

/** Adds or removes one to three voters, but never the laggard. Only the messages that pass arrive. */
function changeOtherVoters(
  nemesis: ModelNemesis,
  leader: NodeId,
  laggard: NodeId,
  passes: MessageFilter,
): void {
  const { random, rules, draw } = nemesis;
  // Quorums drift apart fastest if all changes go in one direction.
  const kind = random.pick(["addVoter", "remove"] as const);
  for (let left = random.pick([1, 2, 2, 3]); left > 0; left -= 1) {
    const changes = listArbitraryChanges(nemesis.node(leader), rules).filter(
      (change) => change.kind === kind && change.member !== laggard,
    );
    if (changes.length === 0) return;
    nemesis.apply({ kind: "change", member: leader, draw, change: random.pick(changes) });
    nemesis.flush(passes);
  }
}

/**
 * The move "divideJoint": a leader enters joint consensus, and only some of the new voters learn that this
 * is committed. They and the other members then each try to elect a leader and commit. That is safe only
 * because the new voters also need a majority of the old ones (Raft §6).
 */
export function divideJoint(nemesis: ModelNemesis, leader: NodeId): void {
  const { random, rules, draw } = nemesis;
  const division = pickDivision(nemesis, leader);
  if (division === null) return;

  const { change, informed } = division;
  const endBefore = lastIndex(nemesis.node(leader).log);
  nemesis.apply({ kind: "change", member: leader, draw, change });
  nemesis.flush(({ to, commit }) => informed.includes(to) || commit <= endBefore);

  for (const side of random.shuffle([informed, difference(rules.members, informed)]))
    if (side.length > 0) tryToCommitWithin(nemesis, side, leader);
}

/** Picks a joint change, and who learns of its commit: all new voters, or a bare majority of them. */
function pickDivision(nemesis: ModelNemesis, leader: NodeId) {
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

/** Lets one side of a division commit an entry, under the old leader or a new one. */
function tryToCommitWithin(nemesis: ModelNemesis, side: readonly NodeId[], leader: NodeId): void {
  const { random, rules } = nemesis;
  const member =
    side.includes(leader) && random.chance(evenChancePercent) ? leader : random.pick(side);
  if (member === leader && random.chance(evenChancePercent)) {
    nemesis.act("propose", leader);
  } else {
    // If the pre-votes were always divided too, they would mask a bug in the count of the real votes.
    const preVoters = random.chance(evenChancePercent) ? side : rules.members;
    elect(nemesis, member, side, preVoters);
  }
  nemesis.flush((message) => isWithin(side, message));
}
