/**
 * Describes the members with which each built-in scenario begins, for any cluster size and term.
 *
 * For example, "rejoin" begins just after a follower has rebooted: it is one term ahead of the others,
 * and about a thousand entries behind. The states are plain data, which initial-state.ts turns into
 * nodes.
 */

import { asNodeId, noNode, type NodeId } from "#model/raft/ids.ts";
import {
  emptyMember,
  assignReplacementRoles,
  type ClusterMembers,
  type MemberSpec,
  type ScenarioName,
} from "./scenarios.ts";

/**
 * The last log indexes in the etcd 3.1.4 incident. `staleIndex` is that of the rejoining member
 * mn-1, and `freshIndex` is that of the other members.
 */
export const staleIndex = 2602517;
const freshIndex = 2603551;

/** The initial leader is the third member, as in the etcd 3.1.4 incident, or the first of two. */
const selectLeader = (members: number): NodeId => asNodeId(members === 2 ? 1 : 3);

/** Returns the fault targets in a cluster of this size. If the leader is a target, it stays one. */
export const resizeTargets = (targets: readonly number[], members: number): readonly number[] =>
  [...new Set(targets.map((id) => (id === 3 ? selectLeader(members) : id)))].filter(
    (id) => id <= members,
  );

const rejoinerId = asNodeId(2);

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
  // Only a random search has a cluster of one.
  bootstrap: {
    ...defaultLimits,
    minMembers: 1,
    minTerm: null,
    member: (_id, term) => ({ ...emptyMember, term }),
  },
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
 * Describes a member in the bug that Ongaro announced on raft-dev in July 2015. The first member has
 * appended a change in term 1. The third leads term 2, and has replicated nothing yet. Of four voters,
 * the two changes leave majorities that need not overlap.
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
