/**
 * The *everyday faults*: small scenarios that every cluster meets sooner or later, such as a member that
 * stays down. A change must survive each, as etcd 3.6 does.
 *
 * Most have three members. A module can treat those differently, so a fault that has a target strikes each
 * of them. With `--members`, all have that size instead, and the targets are still the first three members.
 * A module that rules out the usual size gets another (see allowed-clusters.ts).
 */

import { cartesianProduct, compact, difference, pick, union, without } from "es-toolkit";

import { mustRecover } from "#checker/core/properties/must-recover.ts";
import { computeMaxCoveredDelay } from "#checker/methods/proofs/any-state/applicability.ts";
import { resolveScenario } from "#checker/options/setup.ts";
import { minServerElectionTick } from "#checker/options/timers.ts";
import { listInitialMembers } from "#checker/options/unusable-budgets.ts";
import { healthyCondition } from "#model/cluster/faults/rolling-restart.ts";
import { resizeTargets } from "#model/cluster/scenarios/built-in-states.ts";
import { defaultMemberIdentities, type Scenario } from "#model/cluster/scenarios/scenarios.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import { modelsMembership } from "#model/cluster/variants/borrowed-rules.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import { isRollingRestart, type UpgradeRule } from "#model/cluster/variants/upgrades.ts";
import { findDeclaredQuorum } from "#model/cluster/variants/variant-modules.ts";
import { runsModule } from "#model/cluster/variants/variants.ts";
import { mayLoseWrites } from "#model/raft/disk.ts";
import { quorumSize } from "#model/raft/quorum.ts";
import type { VersionRules } from "#model/raft/rules.ts";
import type { ScenarioFile, ScenarioFileMember } from "#traces/format/input-files.ts";
import { formatList } from "#traces/util/format.ts";
import { isAllowed, listAllowedSizes, usualSize } from "./allowed-clusters.ts";
import type { Question } from "#checker/check/question.ts";
import {
  buildSuiteSetup,
  upTo,
  withSkipReason,
  type Search,
  type SearchLister,
} from "./searches.ts";
import { excludesStart } from "#checker/check/skip-reasons.ts";

interface Fault {
  readonly id: string;
  readonly where: string;
  /** The first of these that the module allows is searched. A witness, for example, never leads. */
  readonly starts: readonly Scenario[];
  /** Whether the module must allow all of them. */
  readonly needsAllStarts?: true;
  /** Takes its place if a design's quorums need more members than it leaves running. */
  readonly milder?: Fault;
  readonly delay?: number;
  /** Whether it is too large to show that a module's own invariants hold (see `ScenarioScope`). */
  readonly isLarge: boolean;
}

/** The names of a cluster's members. */
type Members = readonly string[];

const nameMembers = (size = usualSize): Members =>
  defaultMemberIdentities(size).map(({ name }) => name);
const [first, second, third] = nameMembers() as [string, string, string];

/** With more than three members, a search of an everyday fault may be too large to finish. */
export const hasLargeCluster = ({ options: { members = usualSize } }: Question): boolean =>
  members > usualSize;

/** Returns one search for each target. The likeliest to show a bug comes first. */
function forEachTarget(
  likeliest: string,
  define: (target: string, members: Members, question: Question) => Fault,
): SearchLister {
  return (question) =>
    union([likeliest], nameMembers()).flatMap((target) =>
      searchFirstAllowed(question, [usualSize], (members) =>
        members.includes(target) ? define(target, members, question) : null,
      ),
    );
}

/** Most bugs show with any target, so the suite tries the likeliest early, and the others late. */
export const firstTarget =
  (searches: SearchLister): SearchLister =>
  (question) =>
    searches(question).slice(0, 1);

export const otherTargets =
  (searches: SearchLister): SearchLister =>
  (question) =>
    searches(question).slice(1);

// Members stay down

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

/** Only a majority keeps running, because each further member multiplies the states. The target comes first. */
function defineOutage(target: string, members: Members, define: (down: Members) => Fault): Fault {
  const others = without(members, target).slice(quorumSize(members.length));
  const fault = define([target, ...others]);
  return others.length === 0 ? fault : { ...fault, milder: define([target]) };
}

const describeOutage = (down: Members): string =>
  `${formatList(down)} ${down.length === 1 ? "stays" : "stay"} down`;

/** The survivors still follow the target or, if it cannot have been the leader, know of none. */
function listOutages(name: string, down: Members, members: Members): Scenario[] {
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
  const members = nameMembers(listAllowedSizes(question, [usualSize])[0]);
  const starts = members.map((leader) => createCrashes(leader, members));
  const fault = { id: "any-crashes", where: "if any members crash", starts, isLarge: true };
  // No liveness is asked here, so no quorum need survive.
  return [searchIfAllowed(fault, question)];
});

function createCrashes(leader: string, members: Members): Scenario {
  const description = "Any members of a healthy cluster crash, and one of them may restart.";
  const budgets = { crashes: members.length, restarts: 1 };
  return createScenario(
    { name: "any-crashes", description, electionTick: 3, budgets },
    members,
    (name) => underLeader(leader, name),
  );
}

/** The leader must end the joint configuration by itself. A sample would not notice if it forgot to. */
export const jointRemoval = forEachTarget(third, (target, members) => ({
  id: `joint-removal/${target}`,
  where: `if a joint change removes ${target}, which is down`,
  starts: without(members, target).map((leader) => createRemoval(leader, target, members)),
  isLarge: members.length > usualSize,
}));

function createRemoval(leader: string, target: string, members: Members): Scenario {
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
export const leaderLeaves = upTo(1000, (question) =>
  modelsMembership(question.variant)
    ? searchFirstAllowed(question, [2], (members) => ({
        id: "leader-leaves",
        where: "if the leader of two voters removes itself",
        starts: [first, second].map((leader) => createDeparture(leader, members)),
        isLarge: true,
      })).map(excuseExclusion)
    : [],
);

function createDeparture(leader: string, members: Members): Scenario {
  const voters = [first, second];
  const description = `Of two voters, the leader ${leader} is asked to remove itself.`;
  const changes = [{ kind: "remove", member: leader }] as const;
  return createScenario(
    { name: "leader-leaves", description, electionTick: 3, voters, learners: [], changes },
    members,
    (name) => (voters.includes(name) ? underLeader(leader, name) : { condition: "down" }),
  );
}

// All members run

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

// A follower is cut off or restarts, and returns

/** A module may hand the leadership to the target first, and a leader that is cut off is rightly deposed. */
export const followerReturns = forEachTarget(second, (target, members, { variant }) => ({
  id: `follower-returns/${target}`,
  where: `if the follower ${target} drops out and returns`,
  starts: listPartitions(target, members).map((start) =>
    variant.rules.module === undefined ? start : { ...start, sparesLeaders: true },
  ),
  isLarge: true,
}));

/** Without PreVote, elections follow the return, so only a smaller model can be searched to the end. */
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

function listPartitions(target: string, members: Members): Scenario[] {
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

// A rolling restart upgrades the members (see model/cluster/faults/rolling-restart.ts)

/** The first part of each search's ID. The second is its initial leader. */
export const rolloutIds = {
  leaderLast: "leader-last",
  anyOrder: "any-order",
  anyMixture: "any-mixture",
  defaultTimeout: "default-timeout",
  firstWrite: "first-write",
  anyWrite: "any-write",
  pairWrite: "pair-write",
} as const;

interface Restarts {
  readonly name: string;
  readonly where: string;
  readonly upgrades: UpgradeRule;
  /** A transfer takes the place of the last restart, so that the cluster stays a mixture. */
  readonly transfers?: 1;
  /** Default: all that the transfer leaves. */
  readonly restarts?: number;
  /** Default: the shortest that etcd accepts. The user's timers replace it. */
  readonly electionTick?: number;
  /** Default: the usual number of members. */
  readonly size?: number;
}

/** The whole chain of restarts. */
export const leaderLast = forEachLeader({
  name: rolloutIds.leaderLast,
  where: "with the leader last",
  upgrades: "leaderLast",
});

export const anyOrder = forEachLeader({
  name: rolloutIds.anyOrder,
  where: "with restarts in any order",
  upgrades: "anyOrder",
});

/** All members but one may be upgraded. An election or one transfer may then give the mixture another leader. */
const mixtures = { upgrades: "anyOrder", transfers: 1 } as const;

export const anyMixture = forEachLeader({
  ...mixtures,
  name: rolloutIds.anyMixture,
  where: "while nothing fails",
});

/** A module may derive its timers from the timeout, so that a mixture works with one and fails with another. */
export const anyMixtureWithDefaultTimeout = forEachLeader({
  ...mixtures,
  name: rolloutIds.defaultTimeout,
  where: "with etcd's default timeout, while nothing fails",
  electionTick: 10,
});

/** One new member is enough for a new leader to meet old followers, and an old leader a new follower. */
export const writeAfterFirstRestart = withSettledWrite(
  forEachLeader({
    ...mixtures,
    name: rolloutIds.firstWrite,
    where: "in a healthy mixture",
    restarts: 1,
  }),
);

export const writeInAnyMixture = withSettledWrite(
  forEachLeader({ ...mixtures, name: rolloutIds.anyWrite, where: "in a healthy mixture" }),
);

/**
 * With three members, a module's states may use up the search before any write. Two are enough for each
 * direction in which a write can be forwarded: from an old follower to a new leader, and the reverse.
 */
export const writeInPair: SearchLister = (question) => {
  if (listAllowedSizes(question, [2])[0] !== 2 || question.options.members !== undefined) return [];
  const plan = { ...mixtures, name: rolloutIds.pairWrite, where: "in a healthy mixture", size: 2 };
  const searches = upTo(maxStates, withSettledWrite(forEachLeader(plan)))(question);
  return searches.filter(({ skipReason }) => skipReason === undefined).slice(0, 1);
};

/** The client waits until the mixture has settled, because earlier writes would multiply the states. */
function withSettledWrite(searches: SearchLister): SearchLister {
  const progressOptions = { writesOnlyWhenSettled: true };
  return (question) => searches(question).map((search) => ({ ...search, progressOptions }));
}

/** In any order, the rollout of PreVote has 3,700,000 states. With the leader last, it has 95,000. */
const maxRolloutStates = 4_000_000;

/**
 * Returns a search from a healthy cluster of old members under each leader that the variants allow. A witness,
 * for example, never leads. Built-in rules treat all members alike, so for them one leader stands for all.
 */
function forEachLeader(plan: Restarts): SearchLister {
  const { name, where, upgrades, transfers = 0, electionTick = minServerElectionTick } = plan;
  return (question) => {
    const members = nameMembers(listAllowedSizes(question, [plan.size ?? usualSize])[0]);
    const { restarts = members.length - transfers } = plan;
    const budgets = { crashes: restarts, restarts, ...(transfers > 0 && { transfers }) };
    const fields = { name, budgets, electionTick, targets: members };

    const searches = members.map((leader): Search => {
      const id = `${name}/${leader}`;
      const description = `A healthy cluster under ${leader}, in which each restart waits until ${healthyCondition}.`;
      const start = createScenario({ ...fields, description }, members, (each) =>
        underLeader(leader, each),
      );
      const search = toSearch(
        { id, where, starts: [{ ...start, upgrades }], isLarge: true },
        question,
      );
      return { ...search, name: { kind: "oneUpgrade", id, where }, maxStates: maxRolloutStates };
    });
    const allowed = searches.filter(({ skipReason }) => skipReason?.kind !== "evaded");
    if (allowed.length === 0) return searches.slice(0, 1);
    return runsModule(question.variant) ? allowed : allowed.slice(0, 1);
  };
}

// Links fail in one direction

/**
 * The followers still get the leader's heartbeats, so nobody replaces it unless it resigns. Four members
 * are the fewest with which it hears a follower, and yet has no majority. A leader that stays shows within a
 * few hundred states. After it resigns, elections may go on forever.
 */
export const deafLeader = upTo(20_000, (question) =>
  searchFirstAllowed(question, [4, 3], (members) => ({
    id: "deaf-leader",
    where: "if the leader hears only a minority",
    starts: members.map((leader) => createDeafLeader(leader, members)),
    isLarge: true,
  })),
);

function createDeafLeader(leader: string, members: Members): Scenario {
  // With the leader, those that it hears are one short of a majority. To save states, few others run.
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

// The leadership is transferred

/** A client writes at any time before or during the transfer. Two members keep that cheap. */
export const transferAroundWrite: SearchLister = (question) => {
  const fields = {
    name: "transfer-around-write",
    description: "A healthy cluster gets a write, and a request to transfer the leadership.",
    budgets: { proposals: 1, transfers: 1 },
  };
  return searchFirstAllowed(question, [2], (members) => ({
    ...anyTransfer,
    id: "transfer/around-write",
    // The write may come later than the violation, so a counterexample need not have one.
    where: "during a transfer of the leadership",
    starts: members.map((leader) =>
      createScenario(fields, members, (name) => underLeader(leader, name)),
    ),
  }));
};

export const transferAfterWrite: SearchLister = (question) => {
  const description =
    "A leader that has just appended a write is asked to transfer the leadership.";
  const fields = { name: "transfer-after-write", description, budgets: { transfers: 1 } };
  return searchFirstAllowed(question, [usualSize], (members) => ({
    ...anyTransfer,
    id: "transfer/after-write",
    where: "if a transfer follows a write",
    starts: members.map((leader) =>
      createScenario(fields, members, (name) =>
        name === leader
          ? { ...underLeader(leader, name), log: logWithWrite }
          : underLeader(leader, name),
      ),
    ),
  }));
};

/** The leader has sent its last entry, and must not take that to mean that the target has it. */
export const transferAfterLostAppend: SearchLister = (question) => {
  const description = "A leader whose last appends were lost is asked to transfer the leadership.";
  const fields = { name: "transfer-after-loss", description, budgets: { transfers: 1 } };
  const inFlight = { match: 1, next: 3, state: "replicate", recentActive: true } as const;
  return searchFirstAllowed(question, [2], (members) => ({
    ...anyTransfer,
    id: "transfer/after-loss",
    where: "if a transfer follows a lost append",
    starts: members.map((leader) => {
      const progress = Object.fromEntries(without(members, leader).map((name) => [name, inFlight]));
      return createScenario(fields, members, (name) =>
        name === leader
          ? { ...underLeader(leader, name), log: logWithWrite, progress }
          : underLeader(leader, name),
      );
    }),
  }));
};

/** Any member may be the target. So the module must allow all starts, of which there is one for each leader. */
const anyTransfer = { needsAllStarts: true, isLarge: true } as const;

// A snapshot ends before the leader's own entries

/**
 * A library takes a snapshot at any applied entry, and not only at the newest one, as a compaction of the model
 * does. So the snapshot can end in an old term, where the follower still has the entries of a leader that failed:
 *
 *     index       1  2  3  4
 *     leader      1  2  2  4     its snapshot ends at index 2 or 3
 *     follower    1  1  1        or 1 3 3, with a higher term than the snapshot's
 */
export const snapshotOverLeftovers: SearchLister = (question) =>
  cartesianProduct([3, 1], [3, 2]).flatMap(([leftoverTerm, compacted]) =>
    searchFirstAllowed(question, [usualSize], (members) => {
      if (members.length < usualSize) return null;
      const pairs = cartesianProduct(members, members.toReversed()).filter(([a, b]) => a !== b);
      return {
        id: `old-snapshot/${leftoverTerm}-${compacted}`,
        where: "if a snapshot ends at an entry of an old term",
        starts: pairs.map(([leader, follower]) =>
          createLeftovers({ leader, follower, leftoverTerm, compacted }, members),
        ),
        isLarge: true,
      };
    }).map(excuseExclusion),
  );

/** Not every design can get into such a state. With a witness, for example, few members ever lead. */
const excuseExclusion = (search: Search): Search =>
  search.skipReason?.kind === "evaded"
    ? withSkipReason(search, "notPromised", excludesStart)
    : search;

function createLeftovers(
  start: { leader: string; follower: string; leftoverTerm: number; compacted: number },
  members: Members,
): Scenario {
  const { leader, follower, leftoverTerm, compacted } = start;
  const firstEntry = { term: 1, last: 1 };
  const log = [firstEntry, { term: 2, last: 3 }, { term: 4, last: 4 }];
  const leftovers = [...(leftoverTerm > 1 ? [firstEntry] : []), { term: leftoverTerm, last: 3 }];
  // To save states, only a majority of the others runs.
  const down = without(members, leader, follower).slice(quorumSize(members.length) - 1);

  const description = `The leader's snapshot ends at entry ${compacted}, of term 2. ${follower} has another entry there, of term ${leftoverTerm}.`;
  return createScenario({ name: "old-snapshot", description }, members, (name) => {
    if (name === follower) return { term: 4, lead: leader, log: leftovers };
    const upToDate = { term: 4, log, commit: 4, compacted };
    if (down.includes(name)) return { ...upToDate, condition: "down" };
    return { ...upToDate, ...underLeader(leader, name) };
  });
}

// One voter is a quorum

/**
 * A sole voter needs nobody for an election, a commit or a read, so libraries have shortcuts for it. A module
 * without membership changes can have one only in a cluster of one.
 */
export const soleVoter: SearchLister = (question) => {
  const { variant, options } = question;
  const mayHaveOutsiders = modelsMembership(variant);
  if (!mayHaveOutsiders && options.members !== undefined) return [];

  const size = options.members ?? listAllowedSizes(question, [usualSize])[0]!;
  const members = nameMembers(size);
  const starts = mayHaveOutsiders
    ? members.map((voter) => createSoleVoter(voter, members, variant.rules))
    : [toClusterOfOne(createSoleVoter(first, members, variant.rules))];
  const fault = { id: "sole-voter", where: "if a sole voter restarts", starts, isLarge: true };
  // Unlike a size, a sole voter is nothing that a design has to allow in some form.
  return [searchIfAllowed(fault, question)];
};

function createSoleVoter(voter: string, members: Members, rules: VersionRules): Scenario {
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

/** A scenario file needs two members, so this keeps only the first. */
const toClusterOfOne = ({ voters, learners, cluster, ...scenario }: Scenario): Scenario => ({
  ...scenario,
  members: 1,
  cluster: cluster!.slice(0, 1),
});

// From a fault to its search

const logWithWrite = [{ term: 1, last: 2 }];

const underLeader = (leader: string, name: string): Partial<ScenarioFileMember> =>
  name === leader ? { vote: leader, role: "leader" } : { vote: leader, lead: leader };

/** Returns a scenario whose members are in term 1, and have committed entry 1. */
function createScenario(
  fields: Omit<ScenarioFile, "format" | "version">,
  members: Members,
  describeMember: (name: string) => Partial<ScenarioFileMember>,
): Scenario {
  const equalState = { term: 1, log: [{ term: 1, last: 1 }], commit: 1 };
  const cluster = members.map((name) => ({ name, ...equalState, ...describeMember(name) }));
  return resolveScenario({ format: "quorate-scenario", version: 2, ...fields, cluster });
}

/** Each of these searches gives up at this size. */
const maxStates = 200_000;

/**
 * Returns the search with the first size at which it can run. A size beyond the `preferred` ones is tried only
 * if the module rules those out, and not if it merely promises nothing there.
 *
 * @param define - Returns null if the cluster lacks the target. If every cluster does, there is no search.
 */
function searchFirstAllowed(
  question: Question,
  preferred: readonly number[],
  define: (members: Members) => Fault | null,
): Search[] {
  const blocked: Search[] = [];
  const findEvaded = () => blocked.find(({ skipReason }) => skipReason!.kind === "evaded");
  for (const size of listAllowedSizes(question, preferred)) {
    if (blocked.length > 0 && !preferred.includes(size) && findEvaded() === undefined) break;
    const fault = define(nameMembers(size));
    if (fault === null) continue;

    const search = toSearch(fault, question);
    if (search.skipReason === undefined) return [search];
    blocked.push(search);
  }
  return compact([findEvaded() ?? blocked[0]]);
}

const excludesTarget = "any member may be the target, but the module excludes some as leaders";

const nameFault = ({ id, where, isLarge }: Fault, setup: ModelSetup): Search => ({
  name: { kind: "everydayFault", id, where },
  scope: { kind: "scenario", isLarge },
  setup,
  maxStates,
  // A module may refuse a change that the suite has made up. It is then requested forever, while no time passes.
  ...(setup.scenario.steps && { tolerates: ["timelessCycle"] }),
});

/** Returns the search of the first start that the module allows. If it allows none, the screen says so. */
function searchIfAllowed(fault: Fault, question: Question): Search {
  const setups = buildSetups(fault, question);
  const setup = setups.find(isAllowed);
  if (setup !== undefined) return nameFault(fault, setup);
  return withSkipReason(nameFault(fault, setups[0]!), "notPromised", excludesStart);
}

function toSearch(fault: Fault, question: Question): Search {
  const { delay = 0 } = fault;
  const setups = buildSetups(fault, question);
  const setup = setups.find((each) => isAllowed(each) && keepsQuorums(each)) ?? setups[0]!;
  const search = nameFault(fault, setup);

  if (!keepsQuorums(setup)) {
    if (fault.milder !== undefined) return toSearch(fault.milder, question);
    return withSkipReason(search, "notPromised", "a quorum needs the member that fails");
  }
  if (delay > computeMaxCoveredDelay(setup.scenario.electionTick, 1))
    return withSkipReason(search, "notPromised", "the timeout is too short for etcd itself");
  if (!isAllowed(setup)) return withSkipReason(search, "evaded", excludesStart);
  if (fault.needsAllStarts && !setups.every(isAllowed))
    return withSkipReason(search, "evaded", excludesTarget);
  return search;
}

/** Returns a model for each start, with the user's timers if there are any. */
function buildSetups({ starts, delay }: Fault, question: Question): ModelSetup[] {
  return starts.map((start) => {
    const timers = { electionTick: start.electionTick, heartbeatInterval: start.tickMs };
    const usual = buildSuiteSetup(question, { ...timers, delay: delay ?? "sync" });
    const targets = resizeTargets(start.targets, start.members);
    // In a rollout, a fault strikes every mixture.
    const mixtures = question.variant.rollout && { upgrades: start.upgrades ?? "atAnyTime" };
    const ticks = pick(usual.scenario, ["electionTick", "tickMs"]);
    return { ...usual, scenario: { ...start, targets, ...ticks, ...mixtures } };
  });
}

/** Tests whether a majority and a design's own quorums are still running without the member that fails. */
function keepsQuorums(setup: ModelSetup): boolean {
  const { variant, scenario } = setup;
  const cutOff = scenario.budgets.partitions + scenario.budgets.crashes > 0 ? scenario.targets : [];
  const members = listInitialMembers(setup);
  // A rolling restart stops every member, but only one at a time. In a pair, that takes no time.
  if (scenario.name === rolloutIds.pairWrite) return true;
  const outages = isRollingRestart(scenario) ? cutOff.map((id) => [id]) : [cutOff];
  return outages.every((down) => {
    const survivors = members.map((member) =>
      down.includes(member.node.id) ? { ...member, up: false } : member,
    );
    return mustRecover(survivors, findDeclaredQuorum(variant.rules));
  });
}
