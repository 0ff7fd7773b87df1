/**
 * Defines a scenario: an initial cluster, and a set of allowed faults. catalog.ts has the built-in ones, and
 * initial-state.ts turns a scenario into a state of the model.
 *
 * The default names of members (mn-0, mn-1 and sn-2) come from the etcd 3.1.4 incident (etcd#9464), whose
 * logs are in traces/examples/incident.txt.
 */

import type { MemberReplacementStep } from "#model/cluster/config.ts";
import type { BrokenLink } from "#model/cluster/member.ts";
import type { UpgradeRule } from "#model/cluster/variants/upgrades.ts";
import { noNode, asNodeId, type LogIndex, type NodeId } from "#model/raft/ids.ts";
import type { ConfChange, VariantModuleState } from "#model/raft/node.ts";
import type { MemberRuleOverrides, RaftRules, ClusterSettings } from "#model/raft/rules.ts";
import type { FaultBudgets } from "./budgets.ts";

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
  /** The indexes at which a compaction may end, apart from the applied one. Only random executions use it. */
  readonly snapshotIndexes?: readonly LogIndex[];
  /**
   * Whether a member in `targets` is spared from faults while it is connected, and either leads or is a
   * candidate. Only the search for a follower's return uses it (checker/model-check/check/suite/faults/links.ts).
   */
  readonly sparesLeaders?: true;
  /** When an old member may restart with the new version. Only a rolling upgrade has this. */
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

/** Tests whether a user's cluster names its members differently from the built-in scenarios. */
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

/** Tests whether a member stops once it has applied its own removal. */
export const stopsIfRemoved = ({ removedMembers }: Scenario): boolean =>
  removedMembers !== "keep-running";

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

export type ClusterMembers = Pick<ClusterSettings, "members">;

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
 * Selects the member to replace, the leader and the new member, which are the last three members in
 * that order. If there are only two members, the leader is the member to replace.
 */
export function assignReplacementRoles({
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
  /**
   * Values for a module's custom state, which replace those from its `init`. Only the rejoin after a
   * rolling upgrade sets them.
   */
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

/** Returns the term of an entry in a member's initial log, or undefined if the log ends before `index`. */
export const termInSpec = (
  { log }: { readonly log: readonly { readonly term: number; readonly last: number }[] },
  index: number,
): number | undefined => (index === 0 ? 0 : log.find(({ last }) => last >= index)?.term);
