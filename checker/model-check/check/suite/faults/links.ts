/**
 * Defines the suite's small scenarios with a network fault:
 *
 * - A follower is partitioned and returns. With PreVote and the leader's lease, it must not depose
 *   the leader.
 * - Links fail in one direction, so that the leader hears only a minority. With CheckQuorum, it
 *   must step down.
 */

import { difference, without } from "es-toolkit";

import { usualSize } from "#checker/model-check/check/suite/allowed-clusters.ts";
import { upTo } from "#checker/model-check/check/suite/searches.ts";
import { resolveScenario } from "#checker/model-check/options/setup.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import {
  createScenario,
  forEachTarget,
  logWithWrite,
  searchFirstAllowed,
  second,
  underLeader,
  type MemberNames,
} from "./fault.ts";

// A follower is partitioned or restarts, and returns

/**
 * A follower may be partitioned or crash, and then returns.
 *
 * A module may transfer the leadership to the target first, and a partitioned leader is rightly
 * deposed. So for a module, the fault spares leaders.
 */
export const followerReturns = forEachTarget(second, (target, members, { variant }) => ({
  id: `follower-returns/${target}`,
  where: `if the follower ${target} drops out and returns`,
  starts: listPartitions(target, members).map((start) =>
    variant.rules.module === undefined ? start : { ...start, sparesLeaders: true },
  ),
  isLarge: true,
}));

/**
 * The same without PreVote. Elections then follow the return, so only a smaller model can be
 * searched to the end.
 */
export const followerDisrupts = forEachTarget(second, (target, members) => ({
  id: `follower-returns/${target}`,
  where: `if the follower ${target} drops out and returns`,
  starts: listPartitions(target, members).map((start) => ({
    ...start,
    electionTick: 3,
    budgets: { ...start.budgets, crashes: 0, restarts: 0 },
  })),
  isLarge: true,
}));

function listPartitions(target: string, members: MemberNames): Scenario[] {
  const description = `A healthy cluster in which ${target} may be partitioned, campaign, crash, restart and rejoin.`;
  const starts = without(members, target).map((leader) =>
    createScenario(
      { name: `partition-under-${leader}`, description, extends: "partition", targets: [target] },
      members,
      (name) => underLeader(leader, name),
    ),
  );
  const isBuiltIn = target === second && members.length === usualSize;
  return isBuiltIn ? [resolveScenario("partition"), ...starts] : starts;
}

// Links fail in one direction

/**
 * An asymmetric partition: the leader can send to a majority, but hears only a minority. The
 * followers still get its heartbeats, so nobody replaces it unless it steps down.
 *
 * Four members are the fewest with which it hears a follower and yet has no majority. A leader that
 * fails to step down shows within a few hundred states. After it steps down, elections may go on
 * forever, so the search has a limit.
 */
export const leaderHearsMinority = upTo(20_000, (request) =>
  searchFirstAllowed(request, [4, 3], (members) => ({
    id: "deaf-leader",
    where: "if the leader hears only a minority",
    starts: members.map((leader) => createDeafLeader(leader, members)),
    isLarge: true,
  })),
);

function createDeafLeader(leader: string, members: MemberNames): Scenario {
  // The leader and the followers that it hears are one short of a majority. To save states, as few
  // others run as possible.
  const majority = quorumSize(members.length);
  const followers = without(members, leader);
  const heard = followers.slice(0, majority - 2);
  const down = followers.slice(Math.max(majority, usualSize) - 1);
  const broken = difference(followers, [...heard, ...down]).map((name) => `${name}->${leader}`);

  // An idle leader may rightly go to sleep, so this one has a write to commit.
  const description =
    "A leader with an uncommitted write reaches a majority, but hears only a minority.";
  return createScenario(
    { name: "deaf-leader", description, electionTick: 3, broken },
    members,
    (name) => {
      if (down.includes(name)) return { condition: "down" };
      const hasWrite = name === leader || heard.includes(name);
      return hasWrite
        ? { ...underLeader(leader, name), log: logWithWrite }
        : underLeader(leader, name);
    },
  );
}
