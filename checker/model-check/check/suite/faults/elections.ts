/** The everyday faults after which a leader must be elected: members stay down, or votes are split. */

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

export const memberDown = forEachTarget(first, (target, members) =>
  defineOutage(target, members, (down) => ({
    id: `member-down/${target}`,
    where: `if ${describeOutage(down)}`,
    starts: listOutages(`${target}-down`, down, members),
    isLarge: members.length > usualSize,
  })),
);

/** Messages take time, so the survivors can campaign at once. */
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
 * An election needs the vote of a member that is as far behind as in rejoin. etcd has 500 states there, or 13,000
 * with four or five members. The limit is for modules that cross the lag entry by entry once they have a leader.
 */
export const laggingVoter: SearchLister = (question) =>
  searchLaggingVoter(question).map((search) => ({
    ...search,
    scope: { kind: "scenario", isBrief: true },
    maxStates: search.setup.scenario.members > usualSize ? 15_000 : 3000,
    // Such a module can also defeat the renumbering of indexes, which says nothing about its elections.
    tolerates: ["notNormalized", "spuriousPath", "timelessCycle"],
  }));

/** If that search gives up, one run must elect a leader there and catch up. That works in a cluster of any size. */
export const laggingVoterRun: SearchLister = (question) =>
  searchLaggingVoter(question)
    .filter(({ skipReason }) => skipReason === undefined)
    .map(({ name, setup }) => ({
      ...runUntilCaughtUp(question, setup, name),
      unlessProved: name.id,
    }));

const searchLaggingVoter: SearchLister = (question) =>
  searchFirstAllowed(question, [usualSize], (members) => {
    if (members.length < usualSize) return null;
    return defineOutage(third, members, (down) => ({
      id: laggingVoterId,
      where: `if ${describeOutage(down)} and a follower is far behind`,
      starts: without(members, ...down)
        .toReversed()
        .map((laggard) => createLaggingVoter(laggard, down, members)),
      isLarge: true,
    }));
  }).map(excuseExclusion);

function createLaggingVoter(laggard: string, down: MemberNames, members: MemberNames): Scenario {
  const last = 1035;
  const upToDate = { log: [{ term: 1, last }], commit: last };
  const description = `The leader has crashed while ${laggard} is far behind: ${describeOutage(down)}.`;
  return createScenario({ name: "lagging-voter", description }, members, (name) => {
    if (down.includes(name)) return { ...upToDate, condition: "down" };
    return { ...(name !== laggard && upToDate), lead: down[0]! };
  });
}

/** Only a majority keeps running, because each further member multiplies the states. The target comes first. */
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

/** The survivors still follow the target or, if it cannot have been the leader, know of none. */
function listOutages(name: string, down: MemberNames, members: MemberNames): Scenario[] {
  function create(role: string, survivor: { lead?: string }): Scenario {
    const description = `A ${role} has crashed: ${describeOutage(down)}.`;
    return createScenario({ name, description }, members, (member) =>
      down.includes(member) ? { condition: "down" } : survivor,
    );
  }
  return [create("leader", { lead: down[0]! }), create("member", {})];
}

/** A sample for safety restarts a member at once, so a user's invariant could miss the states with a majority down. */
export const anyCrashes = upTo(20_000, (question) => {
  const members = listDefaultNames(listAllowedSizes(question, [usualSize])[0]);
  const starts = members.map((leader) => createCrashes(leader, members));
  const fault = { id: "any-crashes", where: "if any members crash", starts, isLarge: true };
  // No liveness is asked here, so no quorum need survive.
  return [searchIfAllowed(fault, question)];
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

/** A design may need every member, or react only to a tie of all votes. Two members are the cheapest tie. */
export const tiedVotes: SearchLister = (question) => {
  const description = "The members have equal logs, and no leader.";
  return searchFirstAllowed(question, [2, 3], (members) => ({
    id: "tied-votes",
    where: "if all members run and messages are late",
    starts: [createScenario({ name: "tied-votes", description }, members, () => ({}))],
    delay: 1,
    isLarge: true,
  }));
};
