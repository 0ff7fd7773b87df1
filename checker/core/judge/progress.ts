/**
 * Judges claims about progress. An infinite execution is a *lasso*: a path and then a cycle. It is
 * *fair* if time passes on the cycle, and no fault occurs there. A finite execution violates liveness
 * only if every member is down at its end, because no member has to restart.
 */

import { isEqual, omit } from "es-toolkit";

import { assumesFairTimeouts, expireTogether } from "#model/cluster/collisions.ts";
import { isMessageType } from "#model/raft/message.ts";
import { findDeclaredQuorum } from "#model/cluster/variant-modules.ts";
import {
  edgeLabelFlags as labels,
  faultOrRepairLabels,
  leaderChangeLabels,
} from "#model/cluster/edge-labels.ts";
import type { WriteHistory } from "#model/cluster/environment.ts";
import type { ClusterStep, Path } from "#model/cluster/path.ts";
import { withoutFaults } from "#model/cluster/stop-faults.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import { memoizeByObject } from "#model/memoize.ts";
import type { TraceClaim } from "#traces/format/documents.ts";
import { formatCountWithNoun } from "#traces/util/format.ts";
import {
  explainPendingWrite,
  followWrite,
  forwardsWrite,
  isClientWaiting,
  isManualJoint,
  mustEndJoint,
  isOrdinaryAction,
  listUnsubmittedWrites,
  isWritePending,
  recordWriteStep,
} from "#checker/core/properties/client-write.ts";
import { repeatCycle } from "#checker/core/properties/growing-cycle.ts";
import {
  hasLeaderWithQuorum,
  listLeadersWithQuorum,
  listMembersLinkedToLeader,
} from "#checker/core/properties/leaders.ts";
import {
  type ProgressProperty,
  type WorstCaseProperty,
  timeDeadlockText,
} from "#checker/core/properties/progress-properties.ts";
import {
  countsCollisions,
  dependsOnFairTimeouts,
  describeExcess,
  submitsWrite,
} from "#checker/core/properties/properties.ts";
import { isExcused, isGoalOwed, type RecoveryGoal } from "#checker/core/properties/recovery.ts";
import {
  userLivenessViolationText,
  type UserLivenessProperty,
} from "#checker/core/properties/user-property.ts";
import { createConcreteCluster } from "./concrete-cluster.ts";
import { repeatForever, type Iteration, type Repetition } from "./cycle.ts";
import { exploreDeadEnd, type DeadEndResult } from "./dead-end.ts";
import { doubt, refute, type Execution, type Premise, type Ruling } from "./ruling.ts";
import { nodeStateKey, type Member } from "#model/cluster/member.ts";
import type { QuorumRule } from "#model/raft/rules.ts";
import { hasElectionInFlight } from "./election.ts";

/** A property of infinite executions. It is null if it is a user's, whose file was not given. */
export type LivenessProperty = ProgressProperty | UserLivenessProperty | null;

/** The number of states that are visited after a dead end in which time stops, and in which it passes. */
const [maxStoppedStates, maxTrappedStates] = [200_000, 500];

const has = (bits: number) => (step: ClusterStep) => (step.edgeLabels & bits) !== 0;

export const isCollision = (step: ClusterStep, { steps }: Execution["cluster"]): boolean =>
  has(labels.timeout)(step) && hasElectionInFlight(step.before.localStates, steps);

/** A module may begin a poll while its timer runs on, or count the answers in `own`. So may a mere ping. */
function mayCollide(step: ClusterStep, { cluster: { steps } }: Execution): boolean {
  const members = step.before.localStates;
  const { role } = members[step.action.member - 1]!.node;
  const isWaiting = step.action.kind === "tick" && role !== "leader";
  const mayPoll = isWaiting && step.sent.some(({ type }) => !isMessageType(type));
  if (!mayPoll && !has(labels.timeout)(step)) return false;
  const mayTally = hasElectionInFlight(members, steps, ({ own, votes }) => [own, votes]);
  return mayTally || hasElectionInFlight(members, steps);
}

/** Tests whether another random timeout would have changed a step of a member that is not isolated. */
function isLeftToChance({ cluster }: Execution, { action, before }: ClusterStep): boolean {
  const member = before.localStates[action.member - 1]!;
  const toInput = (each: object) => omit({ fires: null, draws: null, ...each }, ["fires", "draws"]);
  const outcomes = cluster
    .transitions(action.member - 1, member)
    .transitions.filter((other) => isEqual(toInput(other.action), toInput(action)))
    .map(({ localState }) => localState.node);
  return (
    !member.isolated &&
    new Set(outcomes.map(nodeStateKey)).size > 1 &&
    !expireTogether(outcomes, cluster.steps)
  );
}

const quorumOf = ({ variant }: Execution["setup"]) => findDeclaredQuorum(variant.rules);

function confirm(claim: TraceClaim, property: LivenessProperty, premise?: Premise): Ruling {
  const reason = property?.kind === "progress" ? property.violation : userLivenessViolationText;
  return { outcome: "confirmed", claim, reason, isViolation: true, ...(premise && { premise }) };
}

/** A leader that lasts owes the commit of what it has appended. Anything more is owed only under a premise. */
function confirmPendingWrite(
  claim: TraceClaim,
  write: WriteHistory,
  { setup, path: { state } }: Execution,
): Ruling {
  const reason = explainPendingWrite(write, state.localStates);
  const ruling = { outcome: "confirmed", claim, reason, isViolation: true } as const;
  if (write.isLeaderLost) return { ...ruling, premise: "leaderWasStable" };
  const hasQuorum = listLeadersWithQuorum(state.localStates, quorumOf(setup)).some(
    ({ node }) => node.id === write.leader,
  );
  const isOwed = hasQuorum && write.entry !== null && isClientWaiting(write, state.localStates);
  return isOwed ? ruling : { ...ruling, premise: "clusterHadSettled" };
}

/** Several properties are often judged on the same cycle of one replayed path. */
const getRepetitions = memoizeByObject<Path, Record<string, Repetition>>(() => ({}));

/** Judges an execution that ends with two iterations of a cycle. */
export function judgeLasso(
  execution: Execution,
  { kind, property: name, cycle }: TraceClaim,
  property: LivenessProperty,
): Ruling {
  const { setup, path } = execution;
  const { start, end } = cycle!;
  const shown = [path.steps.slice(start, end), path.steps.slice(end)] as const;
  const premise = findViolation(execution, shown[1], property);
  if (premise === false) return refute(`the cycle does not violate ${name}`);
  const repetition = (getRepetitions(path)[`${start} ${end}`] ??= repeatForever(setup, shown));
  if (repetition.outcome !== "endless") {
    const times = `${repetition.iterations.toLocaleString("en")} times`;
    return repetition.outcome === "ends"
      ? refute(`the cycle cannot be repeated more than ${times}`)
      : doubt(`the cycle was repeated ${times}, which does not show that it is endless`);
  }
  if (repetition.later.some((steps) => findViolation(execution, steps, property) !== premise))
    return refute(`later iterations of the cycle do not violate ${name}`);
  const stopsColliding =
    assumesFairTimeouts(setup.searchConfig.network) &&
    (!property || dependsOnFairTimeouts(property));
  const repeated = [shown[1], ...repetition.later].flat();
  const suspects = stopsColliding ? repeated.filter((step) => mayCollide(step, execution)) : [];
  if (suspects.length > 0 && repeated.some((step) => isLeftToChance(execution, step)))
    return suspects.some((step) => isCollision(step, execution.cluster))
      ? refute("the cycle needs endless collisions of timeouts, which the trace assumes to stop")
      : doubt("random timeouts may end the cycle, if the module's own messages in it are a poll");
  const claim = { kind, property: name, cycle: { start, end } };
  if (premise === "leaderIsUnreachable") return judgeLostLeader(execution, claim, property);
  if (premise === "clusterHadSettled")
    return confirmPendingWrite(claim, findPendingWrite(execution, shown[1])!, execution);
  return confirm(claim, property, premise === true ? undefined : premise);
}

/** Tests whether repeating `steps` forever violates a property, or returns the premise that this needs. */
function findViolation(
  execution: Execution,
  steps: Iteration,
  property: LivenessProperty,
): boolean | Premise {
  const { cluster, path } = execution;
  if (property?.kind === "progress" && property.expectation === "boundedCount")
    return steps.some(has(property.label));
  if (!steps.some(has(labels.time)) || steps.some(has(faultOrRepairLabels))) return false;
  if (property === null) return true;
  const states = steps.map(({ after }) => after);
  if (property.kind === "eventually") {
    const shown = path.states.slice(-2 * steps.length - 1);
    if (states.some(property.createGoal(cluster))) return false;
    return repeatCycle(property, shown, cluster) !== "unconfirmed";
  }
  const quorum = quorumOf(execution.setup);
  const hasLeader = ({ localStates }: ClusterState) => hasLeaderWithQuorum(localStates, quorum);
  const changesLeader = steps.some(has(leaderChangeLabels));
  switch (property.expectation) {
    case "eventuallyAlways":
      return changesLeader || states.some(({ localStates }) => !property.goal(localStates, quorum));
    case "alwaysEventually":
      if (
        !states.some(({ localStates }) => property.goal(localStates, quorum)) &&
        !keepsUp(steps, property.getPosition, quorum)
      )
        return true;
      return submitsWrite(property) && findPendingWrite(execution, steps)
        ? "clusterHadSettled"
        : false;
    case "boundedTime":
      return changesLeader || !states.every(hasLeader) || "leaderIsUnstable";
    case "alwaysReachable":
      return "leaderIsUnreachable";
  }
}

/** Tests whether there is a leader, and all of its members advance in an iteration. */
function keepsUp(
  steps: Iteration,
  getPosition?: (member: Member) => number,
  quorum?: QuorumRule,
): boolean {
  const before = steps[0]!.before.localStates;
  const linked = listMembersLinkedToLeader(steps.at(-1)!.after.localStates, quorum);
  if (getPosition === undefined || linked.length === 0) return false;
  return linked.every((member) => getPosition(member) > getPosition(before[member.node.id - 1]!));
}

/**
 * Returns the last write of a path if it stays pending, with no fault or request after it.
 *
 * @param ending - The steps that then repeat forever, or the last one if every member is down.
 */
function findPendingWrite(
  { setup, cluster, path: { steps } }: Execution,
  ending: Iteration,
): WriteHistory | undefined {
  const start = steps.findLastIndex(({ action }) => action.kind === "propose");
  if (start === -1) return undefined;
  const observed = [...steps.slice(start), ...ending].map(({ action, sent, before, after }) => ({
    forwards: forwardsWrite(cluster, before.localStates[action.member - 1]!.node, { action, sent }),
    isSubmission: action.kind === "propose",
    isOrdinary: isOrdinaryAction(action, before.localStates[action.member - 1]!),
    before: before.localStates[action.member - 1]!.node,
    after: after.localStates[action.member - 1]!.node,
  }));
  if (!observed.slice(1, steps.length - start).every(({ isOrdinary }) => isOrdinary))
    return undefined;
  const { before, action } = steps[start]!;
  const hasManualJoint =
    Boolean(setup.scenario.budgets.reconfigurations) &&
    steps.some(({ action }) => action.kind === "change" && isManualJoint(action.change));
  const shared = { ...before.shared, ...(hasManualJoint && { hasManualJoint }) };
  const endsJoint = mustEndJoint(setup, { ...before, shared });
  return listUnsubmittedWrites(before.localStates, quorumOf(setup))
    .filter(({ connected }) => connected.includes(action.member))
    .map((write) => observed.reduce(recordWriteStep, { ...write, endsJoint }))
    .find((write) =>
      ending.every(({ after }) => isWritePending(write, after.localStates, quorumOf(setup))),
    );
}

/** Judges an execution after which time cannot pass. That alone is no violation. */
export function judgeDeadlock(
  execution: Execution,
  { kind, property: name }: TraceClaim,
  property: LivenessProperty,
): Ruling {
  const { setup, path } = execution;
  const claim = { kind, property: name };
  if (property?.kind === "progress" && property.expectation === "alwaysReachable")
    return judgeLostLeader(execution, claim, property);
  const isHalted = path.state.localStates.every(({ up }) => !up);
  if (isHalted && failsWhenHalted(execution, property)) return confirm(claim, property);
  const write =
    isHalted &&
    property &&
    submitsWrite(property) &&
    findPendingWrite(execution, path.steps.slice(-1));
  if (write) return confirmPendingWrite(claim, write, execution);
  const found = exploreDeadEnd(createConcreteCluster(setup), path.state, {
    excludedLabels: labels.fault,
    isWayOut: has(labels.time),
    maxStates: maxStoppedStates,
  });
  if (found.outcome === "wayOut") return refute("time can pass, so there is no deadlock");
  if (found.outcome === "bounded")
    return refute(
      `the search ended at the limit ${found.bound}, so what follows is undecided; raise that limit`,
    );
  if (found.outcome === "open") return doubtLargeDeadEnd();
  return { outcome: "confirmed", claim, reason: timeDeadlockText, isViolation: false };
}

function failsWhenHalted({ cluster, path }: Execution, property: LivenessProperty): boolean {
  if (property === null) return true;
  if (property.kind === "eventually") return !property.createGoal(cluster)(path.state);
  return "goal" in property && !property.goal(path.state.localStates);
}

const doubtLargeDeadEnd = (): Ruling =>
  doubt(`more than ${maxStoppedStates.toLocaleString("en")} states can follow its steps`);

/** Judges the claim that no stable leader can be reached from the end of an execution. */
function judgeLostLeader(
  { setup, path }: Execution,
  claim: TraceClaim,
  property: LivenessProperty,
): Ruling {
  const hasLeader = ({ localStates }: ClusterState) =>
    hasLeaderWithQuorum(localStates, quorumOf(setup));
  let meetsLeader = hasLeader(path.state);
  const found = exploreDeadEnd(createConcreteCluster(setup), path.state, {
    excludedLabels: labels.fault,
    isWayOut: ({ after }) => ((meetsLeader ||= hasLeader(after)), false),
    maxStates: claim.kind === "lasso" ? maxTrappedStates : maxStoppedStates,
  });
  if (found.outcome === "open" && claim.kind !== "lasso") return doubtLargeDeadEnd();
  const isShown = found.outcome === "closed" && !meetsLeader;
  return (
    refuteBound(found, claim.kind) ??
    confirm(claim, property, isShown ? undefined : "leaderIsUnreachable")
  );
}

const refuteBound = (found: DeadEndResult, kind: TraceClaim["kind"]): Ruling | null =>
  found.outcome === "bounded"
    ? refute(
        `the limit ${found.bound} disables the steps that follow, so there is no ${kind === "deadlock" ? kind : "trap"}`,
      )
    : null;

/** Judges the claim that a goal cannot be reached once faults have stopped. */
export function judgeTrap({ setup, path }: Execution, name: string, goal: RecoveryGoal): Ruling {
  const step = path.steps.findIndex(({ action }) => action.kind === "stopFaults");
  if (step === -1) return refute("faults never stop");
  const { after: start } = path.steps[step]!;
  const quorum = quorumOf(setup);
  const isFree = ({ localStates, shared }: ClusterState): boolean =>
    goal.isMet?.(localStates, quorum, shared.write) === true || isExcused(localStates, quorum);
  const isServed = ({ before, after }: ClusterStep): boolean =>
    after.localStates.some((member, i) => goal.isServed?.(before.localStates[i]!, member));
  const noTrap = refute(
    `the state in which faults stop is not shown to be a trap for "${goal.name}"`,
  );
  if (!isGoalOwed(goal, start.localStates, quorum) || isFree(start)) return noTrap;
  const cluster = createConcreteCluster(withoutFaults(setup, goal.budgets ?? {}));
  const found = exploreDeadEnd(goal.request === "propose" ? followWrite(cluster) : cluster, start, {
    excludedLabels: labels.repair,
    isWayOut: (each) => isFree(each.after) || isServed(each),
    maxStates: maxTrappedStates,
  });
  if (found.outcome === "wayOut") return noTrap;
  return (
    refuteBound(found, "trap") ?? {
      outcome: "confirmed",
      claim: { kind: "trap", property: name, step, goal: goal.name },
      reason: `after faults stop with a majority connected, the cluster can never ${goal.task}`,
      isViolation: true,
      ...(found.outcome === "open" && { premise: "goalIsUnreachable" }),
    }
  );
}

/** Measures an execution that is offered as a worst case. It is a violation if it exceeds a limit. */
export function judgeWitness(
  { setup, cluster, path }: Execution,
  property: WorstCaseProperty,
): Ruling {
  const { name, unit } = property;
  const excludesCollisions =
    assumesFairTimeouts(setup.searchConfig.network) && countsCollisions(property);
  if (excludesCollisions && path.steps.some((step) => isCollision(step, cluster)))
    return refute("timeouts collide in it, and the worst case is stated for no collision");
  const count =
    property.expectation === "boundedCount"
      ? path.steps.filter(has(property.label)).length
      : countTicksToLastElection(path.steps);
  const excess = describeExcess(property, count, setup.scenario.tickMs);
  return {
    outcome: "confirmed",
    claim: { kind: "witness", property: name, count, unit },
    reason: excess ?? `the execution takes ${formatCountWithNoun(count, unit)}`,
    isViolation: excess !== null,
  };
}

/**
 * Counts from the last fault or repair. A tick that only some members have taken counts too, unless
 * there was a fault: that may have come just before the first tick, which is then the partial one.
 */
function countTicksToLastElection(steps: readonly ClusterStep[]): number {
  const end = steps.findLastIndex(has(labels.election)) + 1;
  const start = steps.slice(0, end).findLastIndex(has(faultOrRepairLabels)) + 1;
  const election = steps[end - 1];
  if (election === undefined) return 0;
  const isMidTick = !has(labels.time)(election) && election.before.shared.clocks.some((n) => n > 0);
  return steps.slice(start, end).filter(has(labels.time)).length + Number(start === 0 && isMidTick);
}
