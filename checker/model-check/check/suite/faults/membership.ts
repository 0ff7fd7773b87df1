/**
 * Defines the suite's small scenarios with a small or changing membership: a joint change removes a
 * member that is down, a leader removes itself, or the cluster has a single voter.
 */

import { without } from "es-toolkit";

import { listAllowedSizes, usualSize } from "#checker/model-check/check/suite/allowed-clusters.ts";
import { upTo, type SearchLister } from "#checker/model-check/check/suite/searches.ts";
import type { Scenario } from "#model/cluster/scenarios/scenarios.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import {
  createScenario,
  excuseExclusion,
  first,
  forEachTarget,
  listDefaultNames,
  searchFirstAllowed,
  searchIfAllowed,
  second,
  third,
  underLeader,
  type MemberNames,
} from "./fault.ts";

// A member that is down is removed

/**
 * The leader must leave the joint configuration by itself. A random search would not notice if it
 * forgot to.
 */
export const jointRemoval = forEachTarget(third, (target, members) => ({
  id: `joint-removal/${target}`,
  where: `if a joint change removes ${target}, which is down`,
  starts: without(members, target).map((leader) => createRemoval(leader, target, members)),
  isLarge: members.length > usualSize,
}));

function createRemoval(leader: string, target: string, members: MemberNames): Scenario {
  const description = `The member ${target} has crashed, and stays down.`;
  const changes = [{ kind: "enterJoint", changes: [{ kind: "remove", member: target }] }] as const;
  return createScenario(
    { name: "joint-removal", description, electionTick: 3, changes },
    members,
    (name) => (name === target ? { vote: leader, condition: "down" } : underLeader(leader, name)),
  );
}

// The leader removes itself

/**
 * The leader of two voters shuts down once it has applied its own removal. If the other voter has not learned
 * of that commit, it waits for the leader's vote forever. Any further members are outside the cluster.
 *
 * etcd has about a hundred states here. The limit is for modules that have no end of them.
 */
export const leaderLeaves = upTo(1000, (request) =>
  modelsMembership(request.variant)
    ? searchFirstAllowed(request, [2], (members) => ({
        id: "leader-leaves",
        where: "if the leader of two voters removes itself",
        starts: [first, second].map((leader) => createDeparture(leader, members)),
        isLarge: true,
      })).map(excuseExclusion)
    : [],
);

function createDeparture(leader: string, members: MemberNames): Scenario {
  const voters = [first, second];
  const description = `Of two voters, the leader ${leader} is asked to remove itself.`;
  const changes = [{ kind: "remove", member: leader }] as const;
  return createScenario(
    { name: "leader-leaves", description, electionTick: 3, voters, learners: [], changes },
    members,
    (name) => (voters.includes(name) ? underLeader(leader, name) : { condition: "down" }),
  );
}

// One voter is a quorum

/**
 * A single voter needs no other member for an election, a commit or a read, so libraries have
 * special code for it. The other members are outside the configuration. A module without membership
 * changes cannot have such members, and gets a cluster of one.
 */
export const soleVoter: SearchLister = (request) => {
  const { variant, options } = request;
  const mayHaveOutsiders = modelsMembership(variant);
  if (!mayHaveOutsiders && options.members !== undefined) return [];

  const size = options.members ?? listAllowedSizes(request, [usualSize])[0]!;
  const members = listDefaultNames(size);
  const starts = mayHaveOutsiders
    ? members.map((voter) => createSoleVoter(voter, members, variant.rules))
    : [toClusterOfOne(createSoleVoter(first, members, variant.rules))];
  const fault = { id: "sole-voter", where: "if a sole voter restarts", starts, isLarge: true };
  // A design does not have to support a single voter, so excluding it does not prevent a PASS.
  return [searchIfAllowed(fault, request)];
};

function createSoleVoter(voter: string, members: MemberNames, rules: VersionRules): Scenario {
  const outage = mayLoseWrites(rules) ? { powerLosses: 1 } : { crashes: 1 };
  const reads = supports(rules, "reads") ? 1 : 0;
  const fields = {
    name: "sole-voter",
    description: `${voter} is the only voter. Clients write and read, and it may restart.`,
    electionTick: 3,
    voters: [voter],
    learners: [],
    targets: [voter],
    budgets: { ...outage, restarts: 1, proposals: 1, ...(reads > 0 && { reads }) },
  };
  return createScenario(fields, members, (name) =>
    name === voter ? underLeader(voter, name) : { condition: "down" },
  );
}

/**
 * Keeps only the first member. A scenario file needs at least two, so a cluster of one has to be
 * cut down from that.
 */
const toClusterOfOne = ({ voters, learners, cluster, ...scenario }: Scenario): Scenario => ({
  ...scenario,
  members: 1,
  cluster: cluster!.slice(0, 1),
});
