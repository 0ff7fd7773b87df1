/**
 * Builds the initial state of a cluster from the plain data of its scenario.
 *
 * A scenario describes each member by a few facts, its _spec_, such as:
 *
 *     { condition: "up", role: "leader", term: 7, commit: 20, log: [{ term: 7, last: 21 }] }
 *
 * A member is built in four steps. It loads its disk, as a follower. It takes the role that the spec
 * gives it. A variant module, if there is one, adds its custom state. And the member is put into its
 * condition, such as down or just restarted.
 */

import type { SearchConfig } from "#model/cluster/config.ts";
import { createInitialEnvironment } from "#model/cluster/environment.ts";
import { stopMember } from "#model/cluster/faults/crash.ts";
import { appliesOwnRemoval } from "#model/cluster/member-transition.ts";
import { createMember, setLinkBroken, type Member } from "#model/cluster/member.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import {
  findModule,
  getVariantModuleTransitions,
} from "#model/cluster/variants/variant-modules.ts";
import { asLogIndex, asNodeId, asTerm, noIndex, type NodeId } from "#model/raft/ids.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import {
  compactLog,
  listSingleChanges,
  listVotersAndLearners,
  membershipOf,
  pauseApply,
} from "#model/raft/membership.ts";
import type { Membership, NodeState, RaftLog, SingleChange } from "#model/raft/node.ts";
import { hasQuorum } from "#model/raft/quorum.ts";
import {
  countDeferredRestartTicks,
  countImmediateRestartTicks,
  createNode,
  type PersistentState,
} from "#model/raft/restart.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import { copyNode } from "#model/raft/update.ts";
import { initialStatesByScenario } from "./built-in-states.ts";
import { buildLog, createLeaderNode } from "./initial-leader.ts";
import {
  hasUnappliedEntries,
  listScenarioConfChanges,
  resolveMemberRules,
  scenarioHasMembershipChanges,
  startsWithNewMember,
  stopsIfRemoved,
  type MemberSpec,
  type Scenario,
} from "./scenarios.ts";

/** All that a scenario says about its members. */
interface ClusterSpec {
  readonly scenario: Scenario;
  /** The spec of each member, in the order of their IDs. */
  readonly specs: readonly MemberSpec[];
  /** The membership before the first entry, or undefined if all members are always voters. */
  readonly membership: Membership | undefined;
}

/** Creates the initial state of every member and of the shared environment. */
export function createInitialState(
  rules: RaftRules,
  scenario: Scenario,
  searchConfig: SearchConfig,
): ClusterState {
  const specs = listMemberSpecs(rules, scenario);
  const cluster = { scenario, specs, membership: findInitialMembership(scenario, rules) };
  const newIds = listNewMembers(cluster, rules);

  const localStates = resolveMemberRules(rules, scenario).map((memberRules, i) => {
    const id = asNodeId(i + 1);
    let member = createInitialMember(id, cluster, memberRules);
    if (newIds.includes(id)) member = { ...member, isNew: true };
    for (const { from, to, oneWay } of scenario.broken ?? [])
      if (from === id) member = setLinkBroken(member, { to, oneWay }, true);
    return member;
  });

  const up = localStates.map((member) => member.up);
  const committed = asLogIndex(Math.max(...localStates.map(({ node }) => node.commit)));
  const shared = createInitialEnvironment(up, scenario.budgets, searchConfig, committed);
  return { localStates, shared };
}

/** Describes the initial state of each member, whether the scenario lists them or is built in. */
export function listMemberSpecs(rules: RaftRules, scenario: Scenario): readonly MemberSpec[] {
  const builtIn = initialStatesByScenario[scenario.start];
  return scenario.cluster ?? rules.members.map((id) => builtIn.member(id, scenario.term, rules));
}

function findInitialMembership(scenario: Scenario, rules: RaftRules): Membership | undefined {
  const { members } = rules;
  if (startsWithNewMember(scenario)) return { voters: members.slice(0, -1), learners: [] };

  // A module's own input may lead it to propose a change.
  const hasOwnInputs = findModule(rules)?.inputs !== undefined && supports(rules, "membership");
  const mayChange = scenarioHasMembershipChanges(scenario) || hasOwnInputs;
  if (scenario.voters === undefined && !mayChange) return undefined;

  const { voters = members, learners = members.filter((id) => !voters.includes(id)) } = scenario;
  const sort = (ids: readonly NodeId[]): NodeId[] => members.filter((id) => ids.includes(id));
  return { voters: sort(voters), learners: sort(learners) };
}

/**
 * Lists the members that the scenario adds, and that have yet to start. Such a member is down with an
 * empty log, is not a voter, and no entry names it. Any other member may have run before, whatever its
 * state.
 */
function listNewMembers({ scenario, specs, membership }: ClusterSpec, rules: RaftRules): NodeId[] {
  if (membership === undefined) return [];

  const changesInLogs = specs.flatMap(({ log }) => log.flatMap(({ change }) => change ?? []));
  const logged = changesInLogs.flatMap(listSingleChanges<SingleChange>);
  const planned = listScenarioConfChanges(scenario, rules).flatMap(listSingleChanges<SingleChange>);
  const allowsAnyChange = (scenario.budgets.reconfigurations ?? 0) > 0;

  return rules.members.filter((id) => {
    const { condition, log } = specs[id - 1]!;
    const mayBeAdded =
      planned.some(({ kind, member }) => member === id && kind !== "remove") ||
      (allowsAnyChange && !membership.learners.includes(id));
    const isKnown = membership.voters.includes(id) || logged.some(({ member }) => member === id);
    return mayBeAdded && !isKnown && condition === "down" && log.length === 0;
  });
}

function createInitialMember(id: NodeId, cluster: ClusterSpec, rules: RaftRules): Member {
  const spec = cluster.specs[id - 1]!;
  const log = buildLog(spec, cluster.membership);
  const follower = createNode(id, loadDisk(spec, log, rules), rules, "open");
  // A restart has ended any role that the member had.
  if (spec.condition === "restarted")
    return restartMember(addModuleState(follower, spec, rules), rules);

  const node = addModuleState(takeRole(follower, spec, cluster.specs, rules), spec, rules);
  const member = { ...createMember(node), isolated: spec.condition === "isolated" };

  const isDown =
    spec.condition === "down" ||
    (stopsIfRemoved(cluster.scenario) && isRemoved(follower, log, rules));
  return isDown ? stopMember(member, rules) : member;
}

/**
 * Returns the disk from which a member's node is created. Such a node has applied all that it has
 * committed, so if the server is behind, the commit index is at first only the applied one.
 */
function loadDisk(spec: MemberSpec, log: RaftLog, rules: RaftRules): PersistentState {
  // A library without snapshots keeps the entries that a scenario would compact (see unsupported.ts).
  const compacted = supports(rules, "snapshots") ? spec.compacted : undefined;
  return {
    term: asTerm(spec.term),
    vote: asNodeId(spec.vote),
    commit: asLogIndex(spec.applied ?? spec.commit),
    log: compacted === undefined ? log : compactLog(log, asLogIndex(compacted)),
  };
}

/** Gives a node that has just loaded its disk the role, the commit index and the timer of its spec. */
function takeRole(
  follower: NodeState,
  spec: MemberSpec,
  specs: readonly MemberSpec[],
  rules: RaftRules,
): NodeState {
  const { id, term, vote, log } = follower;
  const { electionElapsed = 0 } = spec;
  const commit = commitsAlone(follower, spec, rules) ? lastIndex(log) : asLogIndex(spec.commit);
  const isBehind = hasUnappliedEntries(spec);

  const node =
    spec.role === "leader"
      ? createLeaderNode(
          id,
          { term, vote, log, commit: isBehind ? follower.commit : commit },
          specs,
          rules,
        )
      : { ...follower, lead: asNodeId(spec.lead) };
  if (!isBehind) return copyNode(node, { electionElapsed });
  return copyNode(pauseApply(node) ?? node, { commit, electionElapsed });
}

/** Tests whether a leader needs no acknowledgment, and so has committed each entry as it appended it. */
const commitsAlone = (node: NodeState, { role }: MemberSpec, rules: RaftRules): boolean =>
  role === "leader" &&
  lastTerm(node.log) === node.term &&
  hasQuorum(membershipOf(node, rules), (voter) => voter === node.id);

/**
 * Tests whether a member has applied its own removal, and has not been added again since.
 *
 * @param wholeLog - Its log before any compaction, which could hide the removal.
 */
function isRemoved(node: NodeState, wholeLog: RaftLog, rules: RaftRules): boolean {
  const wasRemoved = appliesOwnRemoval({ applied: noIndex }, { ...node, log: wholeLog });
  return wasRemoved && !listVotersAndLearners(membershipOf(node, rules)).includes(node.id);
}

/** Gives a node the election timeout and the `own` with which its module begins, if it has one. */
const addModuleState = (node: NodeState, { own }: MemberSpec, rules: RaftRules): NodeState =>
  getVariantModuleTransitions(rules)?.start?.prepare(node, rules, own) ?? node;

/**
 * Creates a member that has just restarted. Depending on `rules.restartTicks`, its election timer
 * is advanced immediately, once peers connect, or not at all.
 */
function restartMember(follower: NodeState, rules: RaftRules): Member {
  const advance = countImmediateRestartTicks(rules);
  const advanced = { ...follower, electionElapsed: advance };
  const start = getVariantModuleTransitions(rules)?.start;
  const node = start?.restart(advanced, advance, rules) ?? advanced;
  return { ...createMember(node), pendingAdvanceTicks: countDeferredRestartTicks(rules) };
}
