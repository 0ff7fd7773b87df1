/**
 * Defines the built-in scenarios. Each is an initial cluster and a set of allowed faults. The
 * member names (mn-0, mn-1 and sn-2) come from the etcd 3.1.4 incident (etcd#9464), whose logs are
 * in traces/examples/incident.txt. initial-state.ts turns a scenario into a state of the model.
 */

import { cartesianProduct } from "es-toolkit";

import type { MemberReplacementStep } from "#model/cluster/config.ts";
import type { BrokenLink } from "#model/cluster/member.ts";
import type { UpgradeRule } from "#model/cluster/variants/upgrades.ts";
import { noNode, asNodeId, type NodeId } from "#model/raft/ids.ts";
import type { ConfChange, VariantModuleState } from "#model/raft/node.ts";
import type { MemberRuleOverrides, RaftRules, ClusterSettings } from "#model/raft/rules.ts";
import { zeroFaultBudgets, type FaultBudgets } from "./budgets.ts";

/** A member's number in the model, its name, and its ID in etcd's logs. */
export interface MemberIdentity {
  readonly node: NodeId;
  readonly name: string;
  /** The etcd member ID in hexadecimal, without leading zeros. */
  readonly id: string;
}

/** A broken link together with its source. {@link BrokenLink} names only the destination. */
export interface FaultyLinkWithBothEnds extends BrokenLink {
  readonly from: NodeId;
}

/** An initial cluster, together with the faults and client requests that may occur in it. */
export interface Scenario {
  /** A label for reports. No behavior depends on it. */
  readonly name: string;
  /** The built-in initial state, which applies unless `cluster` is given. */
  readonly start: ScenarioName;
  readonly description: string;
  /** The cluster size. `initialStatesByScenario` has the minimum for each built-in state. */
  readonly members: number;
  /** The initial term of the cluster. A rejoining member is one term ahead. */
  readonly term: number;
  /** The base election timeout, in ticks. */
  readonly electionTick: number;
  readonly tickMs: number;
  readonly budgets: FaultBudgets;
  /** The numbers of the members that may crash, restart or be isolated. */
  readonly targets: readonly number[];
  readonly oneEntryPerAppend: boolean;
  /** The most appends that may be in flight to a follower (`MaxInflightMsgs`). Default: 256. */
  readonly maxInflight?: number;
  /** The network to use unless the user chooses one. The default is the synchronous network. */
  readonly defaultNetwork?: "async";
  /** The properties or groups to check unless the user names some. If absent, the usual defaults. */
  readonly properties?: readonly string[];
  /** Rules and settings that differ for individual members, keyed by member number. */
  readonly memberOverrides?: Readonly<Record<number, MemberRuleOverrides>>;
  /** The membership changes that an operator requests, in this order. */
  readonly steps?: readonly (ConfChange | MemberReplacementStep)[];
  /**
   * What a member does once it has applied its own removal. By default it stops, as etcd's server
   * does. In the bare library, it keeps running.
   */
  readonly removedMembers?: "stop" | "keep-running";
  /** The initial members of a user-defined scenario. They replace the built-in state `start`. */
  readonly cluster?: readonly InitialMemberSpec[];
  /** The initial voters. If absent, all members are voters. */
  readonly voters?: readonly NodeId[];
  /** The initial learners. If absent, all members that are not voters are learners. */
  readonly learners?: readonly NodeId[];
  /** Links that are cut initially. They never heal unless they are also in `flappingLinks`. */
  readonly broken?: readonly FaultyLinkWithBothEnds[];
  /** Links that the environment cuts and heals individually, within the fault budgets. */
  readonly flappingLinks?: readonly FaultyLinkWithBothEnds[];
  /**
   * The length of a pause, in ticks. If set, the members in `targets` are paused instead of
   * isolated.
   */
  readonly pauseTicks?: number;
  /**
   * Whether the members in `targets` may be paused until they resume, as well as isolated. Such a
   * pause counts no ticks, so it needs unbounded clock skew. Only traces of logs use it.
   */
  readonly openEndedPauses?: true;
  /**
   * Whether messages to a member that is down wait for its restart, as they may in the sender's
   * transport. A synchronous network does not support this. Only traces of logs use it.
   */
  readonly queuesWhileDown?: true;
  /** Whether a message in flight survives a crash of its receiver. Only random executions use it. */
  readonly messagesOutliveCrashes?: true;
  /**
   * Whether a member in `targets` is spared from faults while it is connected, and either leads or is a
   * candidate. Only the search for a follower's return uses it (checker/check/everyday-faults.ts).
   */
  readonly sparesLeaders?: true;
  /** Only a rollout has this. It says when an old member may become new. */
  readonly upgrades?: UpgradeRule;
  /** Whether every server may stop applying committed entries at any time, and catch up later. */
  readonly appliesLate?: true;
  /**
   * Whether partitions and heals are exempt from the budgets. If so, liveness checks do not assume
   * that faults eventually stop.
   */
  readonly unlimitedFaults?: true;
}

export const scenarioNames = [
  "rejoin",
  "rejoin-2-behind",
  "rejoin-far-behind",
  "partition",
  "leader-crash",
  "leader-down",
  "leader-stalls",
  "bootstrap",
  "figure-8",
  "replace-member",
  "replace-dead-member",
  "competing-changes",
  "reads",
  "power-loss",
] as const;
export type ScenarioName = (typeof scenarioNames)[number];

/** The default election timeout and tick length of etcd. */
const etcdDefaultTiming = { electionTick: 10, tickMs: 100 };
/**
 * The default election timeout divided into fewer, longer ticks. Timeouts can then interrupt any
 * leader, which exercises safety in few states. etcd refuses such timers, and they can livelock.
 */
const coarseTiming = { electionTick: 2, tickMs: 500 };

/**
 * The term, timing and cluster size of the etcd 3.1.4 incident.
 */
const incidentSettings = {
  term: 151,
  electionTick: 5,
  tickMs: 300,
  members: 3,
  oneEntryPerAppend: false,
};

const everyMember = [1, 2, 3, 4, 5, 6, 7];

/** Defines the scenario of a built-in initial state, with the incident's settings as defaults. */
const defineScenario = (
  name: ScenarioName,
  fields: Pick<Scenario, "description" | "budgets" | "targets"> & Partial<Scenario>,
): Scenario => ({ ...incidentSettings, name, start: name, ...fields });

export const builtInScenarios: readonly Scenario[] = [
  defineScenario("rejoin", {
    description:
      "A follower (mn-1) has just rebooted and rejoins with a stale log and a higher term (etcd#9464).",
    budgets: zeroFaultBudgets,
    targets: everyMember,
  }),
  defineScenario("rejoin-2-behind", {
    description:
      "As in rejoin, but to keep the search small, the follower is only 2 entries behind.",
    budgets: zeroFaultBudgets,
    targets: everyMember,
  }),
  defineScenario("rejoin-far-behind", {
    description:
      "As in rejoin, but mn-1 needs a snapshot, because the others have compacted the entries that it lacks.",
    budgets: zeroFaultBudgets,
    targets: everyMember,
  }),
  defineScenario("partition", {
    description:
      "A healthy cluster in which mn-1 may be partitioned, campaign, crash, restart and rejoin.",
    budgets: {
      ...zeroFaultBudgets,
      crashes: 1,
      restarts: 1,
      partitions: 1,
      heals: 1,
      soloCampaigns: 1,
    },
    targets: [2],
  }),
  defineScenario("leader-crash", {
    ...etcdDefaultTiming,
    description: "A healthy cluster whose leader may crash and restart.",
    budgets: { ...zeroFaultBudgets, crashes: 1, restarts: 1, proposals: 1 },
    targets: [3],
  }),
  defineScenario("leader-down", {
    ...etcdDefaultTiming,
    description: "The leader has crashed just after a heartbeat, and stays down.",
    budgets: zeroFaultBudgets,
    targets: everyMember,
  }),
  defineScenario("leader-stalls", {
    ...etcdDefaultTiming,
    description:
      "A healthy cluster whose leader may stand still once, as etcd does while its disk stalls.",
    properties: ["safety", "ElectionRounds:0"],
    budgets: { ...zeroFaultBudgets, partitions: 1 },
    pauseTicks: 5,
    targets: [3],
  }),
  defineScenario("bootstrap", {
    description:
      "A new cluster with empty logs and no leader, in which any one member may crash and restart.",
    term: 0,
    ...coarseTiming,
    properties: ["safety"],
    budgets: { ...zeroFaultBudgets, crashes: 1, restarts: 1 },
    targets: everyMember,
  }),
  defineScenario("figure-8", {
    description:
      "Raft's Figure 8 (c): a new leader has an uncommitted entry of an older term, and another member has a conflicting entry with a higher term.",
    term: 4,
    ...coarseTiming,
    properties: ["safety"],
    budgets: { ...zeroFaultBudgets, proposals: 1 },
    targets: everyMember,
    oneEntryPerAppend: true,
  }),
  defineScenario("replace-member", {
    description: "mn-1 is replaced by mn-3, which may never start, while any one member may fail.",
    members: 4,
    electionTick: 3,
    budgets: { ...zeroFaultBudgets, crashes: 1 },
    targets: everyMember,
    steps: ["learner", "promote", "remove"],
  }),
  defineScenario("replace-dead-member", {
    description: "mn-1 is permanently down and is replaced by mn-3, which may never start.",
    members: 4,
    electionTick: 3,
    budgets: zeroFaultBudgets,
    targets: everyMember,
    steps: ["learner", "promote", "remove"],
  }),
  defineScenario("competing-changes", {
    description:
      "The network is split in two. On one side, the old leader mn-0 has appended the removal of mn-1. On the other, sn-2 has just been elected. A leader may be asked for one more change.",
    members: 4,
    term: 2,
    ...coarseTiming,
    properties: ["safety"],
    budgets: { ...zeroFaultBudgets, reconfigurations: 1 },
    targets: everyMember,
    broken: cartesianProduct([1, 4], [2, 3]).map(([from, to]) => ({
      from: asNodeId(from),
      to: asNodeId(to),
      oneWay: false,
    })),
  }),
  defineScenario("reads", {
    description:
      "Clients read while any one member may time out. Initially, only the leader knows that the last write is committed.",
    budgets: { ...zeroFaultBudgets, reads: 2, readRetries: 1, expiries: 1 },
    targets: everyMember,
    defaultNetwork: "async",
    properties: ["LinearizableReads"],
  }),
  defineScenario("power-loss", {
    description:
      "A healthy cluster that gets a write, while its leader or the follower mn-1 may lose power and restart. It needs a variant with +parallel-fsync, +no-fsync or storage.",
    term: 1,
    electionTick: 3,
    properties: ["safety"],
    budgets: { ...zeroFaultBudgets, restarts: 1, proposals: 1, powerLosses: 1 },
    targets: [2, 3],
  }),
];

/**
 * Returns the built-in scenario whose name no file or trace may give to another. The names that are newer
 * than 1.1.0 are not reserved, because existing files may have them.
 */
export const findReservedScenario = (name: string): Scenario | undefined =>
  ["leader-down", "leader-stalls", "rejoin-2-behind"].includes(name)
    ? undefined
    : builtInScenarios.find((scenario) => scenario.name === name);

const incidentMembers: readonly MemberIdentity[] = [
  { node: asNodeId(1), name: "mn-0", id: "4bc7141c11bf71da" },
  { node: asNodeId(2), name: "mn-1", id: "8296553e8d2c027d" },
  { node: asNodeId(3), name: "sn-2", id: "60d080439b99d9ca" },
  { node: asNodeId(4), name: "mn-3", id: "a4d61e0b7f3c2915" },
  { node: asNodeId(5), name: "sn-4", id: "c93f52d81a6e074b" },
  { node: asNodeId(6), name: "mn-5", id: "2d8b70c6f4a19e53" },
  { node: asNodeId(7), name: "sn-6", id: "f1a5c83e7290b6d4" },
];

/**
 * Returns the default member names and IDs. The first three come from the logs of the etcd 3.1.4
 * incident.
 */
export const defaultMemberIdentities = (members: number): readonly MemberIdentity[] =>
  incidentMembers.slice(0, members);

/** Returns the identities of a scenario's members. Its `cluster` overrides the default ones. */
export const listScenarioMembers = ({
  members,
  cluster,
}: Pick<Scenario, "members" | "cluster">): readonly MemberIdentity[] =>
  defaultMemberIdentities(members).map(({ node, name, id }, i) => ({
    node,
    name: cluster?.[i]?.name ?? name,
    id: cluster?.[i]?.id ?? id,
  }));

/** Tests whether a scenario's own cluster has other names than those that built-in roles refer to. */
export const hasOwnNames = (cluster: readonly InitialMemberSpec[] = []): boolean =>
  cluster.some(({ name }, i) => name !== incidentMembers[i]?.name);

/** Tests whether a membership change may be requested, or is in a member's initial log. */
export const scenarioHasMembershipChanges = ({
  start,
  steps,
  budgets,
  cluster = [],
}: Scenario): boolean =>
  steps !== undefined ||
  (budgets.reconfigurations ?? 0) > 0 ||
  (cluster.length === 0 && start === "competing-changes") ||
  cluster.some(({ log }) => log.some(({ change }) => change !== undefined));

export const hasPowerLosses = ({ budgets }: Scenario): boolean => (budgets.powerLosses ?? 0) > 0;

/** Tests whether a member starts with entries that it has committed, but not yet applied. */
export const hasUnappliedEntries = ({ commit, applied = commit }: MemberSpec): boolean =>
  applied < commit;

/** Tests whether a server can be behind in applying its log, from the start or later. */
export const scenarioHasLateApplication = ({ appliesLate, cluster = [] }: Scenario): boolean =>
  appliesLate === true || cluster.some(hasUnappliedEntries);

/** Tests whether a member is down in the initial state. A replacement's built-in state is not counted. */
export const startsWithDownMember = ({ start, cluster }: Scenario): boolean =>
  cluster?.some(({ condition }) => condition === "down") ?? start === "leader-down";

/** Tests whether the built-in initial state has a member that is about to replace another. */
export const startsWithNewMember = ({ start, cluster }: Scenario): boolean =>
  cluster === undefined && (start === "replace-member" || start === "replace-dead-member");

/** Returns the rules of each member, with its overrides applied, in member order. */
export const resolveMemberRules = (
  rules: RaftRules,
  { memberOverrides = {} }: Scenario,
): readonly RaftRules[] =>
  rules.members.map((id) =>
    memberOverrides[id] === undefined ? rules : { ...rules, ...memberOverrides[id] },
  );

/** The initial state of a member as plain data. Its position in the list determines its number. */
export type MemberSpec = Omit<InitialMemberSpec, "name">;

/**
 * The last log indexes in the etcd 3.1.4 incident. `staleIndex` is that of the rejoining member
 * mn-1, and `freshIndex` is that of the other members.
 */
export const staleIndex = 2602517;
const freshIndex = 2603551;

/** The initial leader is the third member, as in the etcd 3.1.4 incident, or the first of two. */
const selectLeader = (members: number): NodeId => asNodeId(members === 2 ? 1 : 3);

/** Returns the fault targets in a cluster of this size. A target that is the leader remains so. */
export const resizeTargets = (targets: readonly number[], members: number): readonly number[] =>
  [...new Set(targets.map((id) => (id === 3 ? selectLeader(members) : id)))].filter(
    (id) => id <= members,
  );

const rejoinerId = asNodeId(2);

type ClusterMembers = Pick<ClusterSettings, "members">;

/** A built-in initial state, and the parameters for which it is defined. */
interface InitialStateDefinition {
  readonly member: (id: NodeId, term: number, settings: ClusterMembers) => MemberSpec;
  /** The smallest cluster in which this state can arise. */
  readonly minMembers: number;
  /** The lowest allowed initial term, or null if the user cannot choose it. */
  readonly minTerm: number | null;
}

const defaultLimits = { minMembers: 2, minTerm: 1 };

export const initialStatesByScenario: Readonly<Record<ScenarioName, InitialStateDefinition>> = {
  rejoin: {
    ...defaultLimits,
    member: (id, term, rules) => rejoinMember(id, term, rules, staleIndex),
  },
  "rejoin-2-behind": {
    ...defaultLimits,
    member: (id, term, rules) => rejoinMember(id, term, rules, staleIndex, freshIndex - 2),
  },
  // Of two members, the leader cannot commit, and thus compact, entries that the other lacks.
  "rejoin-far-behind": {
    ...defaultLimits,
    minMembers: 3,
    member: (id, term, rules) => rejoinMember(id, term, rules, freshIndex),
  },
  partition: { ...defaultLimits, member: healthyMember },
  "leader-crash": { ...defaultLimits, member: healthyMember },
  "leader-down": {
    ...defaultLimits,
    member: (id, term, { members }) => {
      const healthy = describeHealthyMember(selectLeader(members.length), term, 20, id);
      if (healthy.role !== "leader") return healthy;
      return { ...healthy, condition: "down", role: "follower", lead: noNode };
    },
  },
  "leader-stalls": { ...defaultLimits, member: healthyMember },
  "power-loss": {
    ...defaultLimits,
    member: (id, term, { members }) =>
      describeHealthyMember(selectLeader(members.length), term, 1, id),
  },
  reads: {
    ...defaultLimits,
    member: (id, term, rules) => {
      const healthy = healthyMember(id, term, rules);
      return healthy.role === "leader" ? healthy : { ...healthy, commit: freshIndex - 1 };
    },
  },
  bootstrap: { ...defaultLimits, minTerm: null, member: (_id, term) => ({ ...emptyMember, term }) },
  // Two leaders with conflicting logs need a third member to elect them.
  "figure-8": {
    minMembers: 3,
    minTerm: null,
    member: (id, _term, settings) => memberOfFigure8(id, settings),
  },
  "replace-member": {
    ...defaultLimits,
    member: (id, term, settings) => replacementMember(id, term, settings, "up"),
  },
  // The size includes the new member. With a size below 4, the initial voters would have no quorum
  // without the dead member.
  "replace-dead-member": {
    minMembers: 4,
    minTerm: 1,
    member: (id, term, settings) => replacementMember(id, term, settings, "down"),
  },
  "competing-changes": { minMembers: 4, minTerm: null, member: memberOfCompetingChanges },
};

function healthyMember(id: NodeId, term: number, { members }: ClusterMembers): MemberSpec {
  const leader = selectLeader(members.length);
  return { ...describeHealthyMember(leader, term, freshIndex, id), compacted: staleIndex };
}

/**
 * Describes a member of the rejoin scenario. The rejoining member has campaigned alone and has just
 * restarted, with a log that ends at `last`. The others have compacted their logs up to `compacted`.
 */
function rejoinMember(
  id: NodeId,
  term: number,
  settings: ClusterMembers,
  compacted: number,
  last = staleIndex,
): MemberSpec {
  const healthy = healthyMember(id, term, settings);
  // Of two members, the leader cannot have committed what the other lacks.
  const commit = settings.members.length === 2 ? last : freshIndex;
  if (id !== rejoinerId) return { ...healthy, commit, compacted };
  const log = [{ term, last }];
  return { ...healthy, condition: "restarted", term: term + 1, vote: id, commit: last, log };
}

function replacementMember(
  id: NodeId,
  term: number,
  settings: ClusterMembers,
  oldCondition: "up" | "down",
): MemberSpec {
  const { old, leader, fresh } = assignReplacementRoles(settings);
  if (id === fresh) return { ...emptyMember, condition: "down" };
  return {
    ...describeHealthyMember(leader, term, 1, id),
    condition: id === old ? oldCondition : "up",
  };
}

/** Describes a member of a healthy cluster. Its log ends at index `last` and is fully committed. */
const describeHealthyMember = (
  leader: NodeId,
  term: number,
  last: number,
  id: NodeId,
): MemberSpec => ({
  condition: "up",
  role: id === leader ? "leader" : "follower",
  term,
  vote: leader,
  lead: leader,
  commit: last,
  log: [{ term, last }],
});

export const emptyMember: MemberSpec = {
  condition: "up",
  role: "follower",
  term: 0,
  vote: noNode,
  lead: noNode,
  commit: 0,
  log: [],
};

/**
 * Describes a member of Figure 8 (c) in the Raft paper, with S1 as the first member and S5 as the
 * last. S1 is the leader of term 4, and its entries have terms 1, 2 and 4. The entries of S5 have
 * terms 1 and 3. Every other member has a single entry with term 1.
 */
function memberOfFigure8(id: NodeId, { members }: ClusterMembers): MemberSpec {
  const [first = noNode] = members;
  const follower: MemberSpec = {
    ...emptyMember,
    term: 4,
    vote: first,
    commit: 1,
    log: [{ term: 1, last: 1 }],
  };
  if (id === first) {
    const log = [...follower.log, { term: 2, last: 2 }, { term: 4, last: 3 }];
    // It has just been elected, and probes every peer from the second entry.
    const probe = { match: 0, next: 2, state: "probe", recentActive: true } as const;
    const progress = members.slice(1).map((member) => ({ member, ...probe }));
    return { ...follower, role: "leader", lead: id, log, progress };
  }
  if (id !== members.at(-1)) return follower;
  return { ...follower, term: 3, vote: id, log: [...follower.log, { term: 3, last: 2 }] };
}

/**
 * Describes a member in the bug that Ongaro announced on raft-dev in July 2015. The first member
 * has appended a change in term 1. The third leads term 2, and has replicated nothing yet. Of four
 * voters, the two changes leave majorities that need not meet.
 */
function memberOfCompetingChanges(id: NodeId): MemberSpec {
  const leader = asNodeId(3);
  const log = [{ term: 1, last: 1 }];
  const follower: MemberSpec = { ...emptyMember, term: 2, vote: leader, commit: 1, log };
  if (id === leader)
    return { ...follower, role: "leader", lead: id, log: [...log, { term: 2, last: 2 }] };
  if (id !== 1) return follower;
  const change = { kind: "remove", member: asNodeId(2) } as const;
  return { ...follower, term: 1, vote: id, log: [{ term: 1, last: 2, change }] };
}

/**
 * Selects the member to replace, the leader and the new member, which are the last three members in
 * that order. If there are only two members, the leader is the member to replace.
 */
function assignReplacementRoles({
  members,
}: ClusterMembers): Readonly<Record<"old" | "leader" | "fresh", NodeId>> {
  const [fresh = noNode, leader = noNode, old = leader] = members.toReversed();
  return { old, leader, fresh };
}

/** Returns the scenario's membership changes, with the steps of a replacement resolved. */
export function listScenarioConfChanges(
  { steps = [] }: Scenario,
  settings: ClusterMembers,
): readonly ConfChange[] {
  const { old, fresh } = assignReplacementRoles(settings);
  const changes: { readonly [Step in MemberReplacementStep]: ConfChange } = {
    add: { kind: "addVoter", member: fresh },
    learner: { kind: "addLearner", member: fresh },
    promote: { kind: "addVoter", member: fresh },
    remove: { kind: "remove", member: old },
  };
  return steps.map((step) => (typeof step === "string" ? changes[step] : step));
}

/** The initial state of a member in a user's scenario. */
export interface InitialMemberSpec {
  readonly name: string;
  /**
   * The member's condition at the start. An "isolated" member is running but partitioned from all
   * others. A "restarted" member has just booted.
   */
  readonly condition: "up" | "down" | "isolated" | "restarted";
  readonly role: "follower" | "leader";
  readonly term: number;
  /** The number of the member that this member voted for, or 0 if it has not voted. */
  readonly vote: number;
  readonly lead: number;
  readonly commit: number;
  /** The applied index. If it is below `commit`, the server applies no more until it catches up. */
  readonly applied?: number;
  /** The log from index 1 on, as runs of entries of one term. Each run ends at index `last`. */
  readonly log: readonly {
    readonly term: number;
    readonly last: number;
    readonly change?: ConfChange;
  }[];
  /** The index up to which the log is compacted. */
  readonly compacted?: number;
  /** What a leader remembers of its peers. For the others, it is derived from their logs. */
  readonly progress?: readonly InitialProgressSpec[];
  /** The member's hexadecimal ID in etcd's logs. */
  readonly id?: string;
  /**
   * The number of ticks since the election timer was reset. It is set only in scenarios derived
   * from server logs.
   */
  readonly electionElapsed?: number;
  /** Fields of a module's `own` that replace those from its `init`. Only the rejoin after a rollout has them. */
  readonly own?: VariantModuleState;
}

/** A leader's record of one peer, which may be out of date, as after the loss of a disk. */
export interface InitialProgressSpec {
  readonly member: number;
  readonly match: number;
  readonly next: number;
  readonly state: "probe" | "replicate";
  readonly recentActive: boolean;
}
