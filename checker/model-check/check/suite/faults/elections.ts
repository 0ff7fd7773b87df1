/**
 * Defines the suite's small scenarios in which a leader must be elected: members stay down, votes
 * are split, or a voter is far behind. fault.ts turns each definition into a search.
 */

import { without } from "es-toolkit";

import { listAllowedSizes, usualSize } from "#checker/model-check/check/suite/allowed-clusters.ts";
import {
  runUntilCaughtUp,
  upTo,
  type SearchLister,
} from "#checker/model-check/check/suite/searches.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import { formatList } from "#traces/util/format.ts";
import {
  createScenario,
  excuseExclusion,
  first,
  forEachTarget,
  listDefaultNames,
  searchFirstAllowed,
  searchIfAllowed,
  third,
  underLeader,
  type Fault,
  type MemberNames,
} from "./fault.ts";

/** A member has crashed and stays down, so the others must elect a leader without it. */
export const memberDown = forEachTarget(first, (target, members) =>
  defineOutage(target, members, (down) => ({
    id: `member-down/${target}`,
    where: `if ${describeOutage(down)}`,
    starts: listOutages(`${target}-down`, down, members),
    isLarge: members.length > usualSize,
  })),
);

/**
 * The same outage, but messages take time, so the survivors can campaign at once and split the
 * vote.
 */
export const splitVotes = forEachTarget(third, (target, members) =>
  defineOutage(target, members, (down) => ({
    id: `split-votes/${target}`,
    where: `if ${describeOutage(down)} and messages are late`,
    starts: listOutages("split-votes", down, members),
    delay: 1,
    isLarge: true,
  })),
);

export const laggingVoterId = "lagging-voter";

/**
 * An election needs the vote of a member that is as far behind as in rejoin. etcd has 500 states
 * there, or 13,000 with four or five members. The limit is for modules that then catch the member
 * up one entry at a time.
 */
export const laggingVoter: SearchLister = (request) =>
  searchLaggingVoter(request).map((search) => ({
    ...search,
    scope: { kind: "scenario", isBrief: true },
    maxStates: search.setup.scenario.members > usualSize ? 15_000 : 3000,
    // Such a module can also defeat the normalization of indexes, which says nothing about its
    // elections.
    tolerates: ["notNormalized", "spuriousPath", "timelessCycle"],
  }));

/**
 * The fallback if that search gives up: a single run must elect a leader and catch the member up.
 * That works in a cluster of any size.
 */
export const laggingVoterRun: SearchLister = (request) =>
  searchLaggingVoter(request)
    .filter(({ skipReason }) => skipReason === undefined)
    .map(({ name, setup }) => ({
      ...runUntilCaughtUp(request, setup, name),
      unlessProved: name.id,
    }));

const searchLaggingVoter: SearchLister = (request) =>
  searchFirstAllowed(request, [usualSize], (members) => {
    if (members.length < usualSize) return null;
    return defineOutage(third, members, (down) => ({
      id: laggingVoterId,
      where: `if ${describeOutage(down)} and a follower is far behind`,
      starts: without(members, ...down)
        .toReversed()
        .map((laggingFollower) => createLaggingVoter(laggingFollower, down, members)),
      isLarge: true,
    }));
  }).map(excuseExclusion);

function createLaggingVoter(
  laggingFollower: string,
  down: MemberNames,
  members: MemberNames,
): Scenario {
  const last = 1035;
  const upToDate = { log: [{ term: 1, last }], commit: last };
  const description = `The leader has crashed while ${laggingFollower} is far behind: ${describeOutage(down)}.`;
  return createScenario({ name: "lagging-voter", description }, members, (name) => {
    if (down.includes(name)) return { ...upToDate, condition: "down" };
    return { ...(name !== laggingFollower && upToDate), lead: down[0]! };
  });
}

/**
 * Defines a fault in which the target is down, along with as many others as leave a bare majority.
 * Each further running member would multiply the states.
 */
function defineOutage(
  target: string,
  members: MemberNames,
  define: (down: MemberNames) => Fault,
): Fault {
  const others = without(members, target).slice(quorumSize(members.length));
  const fault = define([target, ...others]);
  return others.length === 0 ? fault : { ...fault, milder: define([target]) };
}

const describeOutage = (down: MemberNames): string =>
  `${formatList(down)} ${down.length === 1 ? "stays" : "stay"} down`;

/**
 * Returns two initial states. In the first, the target was the leader. The second, without a known
 * leader, is for a module that never lets the target lead.
 */
function listOutages(name: string, down: MemberNames, members: MemberNames): Scenario[] {
  function create(role: string, survivor: { lead?: string }): Scenario {
    const description = `A ${role} has crashed: ${describeOutage(down)}.`;
    return createScenario({ name, description }, members, (member) =>
      down.includes(member) ? { condition: "down" } : survivor,
    );
  }
  return [create("leader", { lead: down[0]! }), create("member", {})];
}

/**
 * Any members may crash and stay down. The random searches for safety restart a member at once, so
 * they could miss a user's invariant that fails while a majority is down.
 */
export const anyCrashes = upTo(20_000, (request) => {
  const members = listDefaultNames(listAllowedSizes(request, [usualSize])[0]);
  const starts = members.map((leader) => createCrashes(leader, members));
  const fault = { id: "any-crashes", where: "if any members crash", starts, isLarge: true };
  // Liveness is not checked here, so no quorum has to survive.
  return [searchIfAllowed(fault, request)];
});

function createCrashes(leader: string, members: MemberNames): Scenario {
  const description = "Any members of a healthy cluster crash, and one of them may restart.";
  const budgets = { crashes: members.length, restarts: 1 };
  return createScenario(
    { name: "any-crashes", description, electionTick: 3, budgets },
    members,
    (name) => underLeader(leader, name),
  );
}

/**
 * All members run, and may tie their votes. A design may need every member, or react only to such a
 * tie. Two members are the cheapest way to get one.
 */
export const tiedVotes: SearchLister = (request) => {
  const description = "The members have equal logs, and no leader.";
  return searchFirstAllowed(request, [2, 3], (members) => ({
    id: "tied-votes",
    where: "if all members run and messages are late",
    starts: [createScenario({ name: "tied-votes", description }, members, () => ({}))],
    delay: 1,
    isLarge: true,
  }));
};
