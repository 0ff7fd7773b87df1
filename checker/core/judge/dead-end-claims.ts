/**
 * Judges claims that an execution has led into a dead end, which is a state that the cluster cannot
 * recover from:
 *
 * - A *deadlock*: time cannot pass any more, for example because every member is down.
 * - No stable leader can be reached any more.
 * - A *trap*: faults have stopped, and the cluster can never reach a goal, such as committing a write.
 *
 * One execution cannot show what never happens, so the judge visits the concrete states that can follow
 * (dead-end.ts). If terms grow, there are infinitely many. The judge then tries a few hundred, and
 * confirms the claim on condition that a search with reductions shows the rest (see `Obligation` in
 * ruling.ts).
 */

import { followWrite } from "#checker/core/properties/client-write.ts";
import { hasLeaderWithQuorum } from "#checker/core/properties/leaders.ts";
import { isExemptFromRecovery } from "#checker/core/properties/must-recover.ts";
import { timeDeadlockText } from "#checker/core/properties/progress-properties.ts";
import { isGoalProperty, submitsWrite } from "#checker/core/properties/properties.ts";
import { isGoalRequired, type RecoveryGoal } from "#checker/core/properties/recovery.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import { withoutFaults } from "#model/cluster/faults/stop-faults.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import type { TraceClaim } from "#traces/format/documents.ts";
import { createConcreteCluster } from "./concrete-cluster.ts";
import { exploreDeadEnd } from "./dead-end.ts";
import { confirmPendingWrite, findPendingWrite } from "./pending-write.ts";
import {
  confirmLiveness,
  doubt,
  getQuorum,
  hasLabel,
  refute,
  type ModelExecution,
  type LivenessProperty,
  type Rejection,
  type Ruling,
} from "./ruling.ts";

/**
 * If time has stopped, the states that follow should be finite in number, and the judge tries to visit
 * them all.
 */
const maxStatesWithoutTime = 200_000;

/** If time passes, terms can grow and the states may be infinite in number, so it visits only a few. */
const maxStatesWithTime = 500;

/**
 * Judges an execution after which time cannot pass. That violates liveness only if every member is down,
 * because no member has to restart. Otherwise it shows only that the model has stopped.
 */
export function judgeDeadlock(
  execution: ModelExecution,
  { kind, property: name }: TraceClaim,
  property: LivenessProperty,
): Ruling {
  const { setup, path } = execution;
  const claim = { kind, property: name };
  if (property?.kind === "progress" && property.expectation === "alwaysReachable")
    return judgeUnreachableLeader(execution, claim, property);

  const areAllDown = path.state.localStates.every(({ up }) => !up);
  const violation = areAllDown ? confirmFinalState(execution, claim, property) : null;
  if (violation !== null) return violation;

  const found = exploreDeadEnd(createConcreteCluster(setup), path.state, {
    excludedLabels: edgeLabelFlags.fault,
    isWayOut: hasLabel(edgeLabelFlags.time),
    maxStates: maxStatesWithoutTime,
  });
  switch (found.outcome) {
    case "wayOut":
      return refute("time can pass, so there is no deadlock");
    case "bounded":
      return refute(`the search ended at the limit ${found.bound}, so what follows is undecided`);
    case "open":
      return giveUpOnLargeDeadEnd();
    case "closed":
      return { outcome: "confirmed", claim, reason: timeDeadlockText, isViolation: false };
  }
}

/**
 * Returns a confirmation if staying in the last state forever violates the property, and otherwise
 * null.
 */
function confirmFinalState(
  execution: ModelExecution,
  claim: TraceClaim,
  property: LivenessProperty,
): Ruling | null {
  if (property === null || missesGoal(execution, property)) return confirmLiveness(claim, property);
  if (!submitsWrite(property)) return null;
  const write = findPendingWrite(execution, execution.path.steps.slice(-1));
  return write === undefined ? null : confirmPendingWrite(execution, claim, write);
}

function missesGoal(
  { cluster, path }: ModelExecution,
  property: NonNullable<LivenessProperty>,
): boolean {
  if (property.kind === "eventually") return !property.createGoal(cluster)(path.state);
  return isGoalProperty(property) && !property.goal(path.state.localStates);
}

/** Judges the claim that no stable leader can be reached from the end of a lasso or a deadlock. */
export function judgeUnreachableLeader(
  execution: ModelExecution,
  claim: TraceClaim,
  property: LivenessProperty,
): Ruling {
  const { setup, path } = execution;
  const isLasso = claim.kind === "lasso";
  const quorum = getQuorum(execution);
  const hasLeader = ({ localStates }: ClusterState) => hasLeaderWithQuorum(localStates, quorum);

  // Reaching a leader does not refute the claim, because that leader may be unstable. So we only note
  // it, and leave the question of stability to the obligation.
  let reachesLeader = hasLeader(path.state);
  function noteLeader({ after }: ClusterStep): boolean {
    reachesLeader ||= hasLeader(after);
    return false;
  }
  const found = exploreDeadEnd(createConcreteCluster(setup), path.state, {
    excludedLabels: edgeLabelFlags.fault,
    isWayOut: noteLeader,
    maxStates: isLasso ? maxStatesWithTime : maxStatesWithoutTime,
  });

  if (found.outcome === "bounded") return refuteAtBound(found.bound, isLasso ? "trap" : "deadlock");
  if (found.outcome === "open" && !isLasso) return giveUpOnLargeDeadEnd();
  const confirmation = confirmLiveness(claim, property);
  if (found.outcome === "closed" && !reachesLeader) return confirmation;
  return { ...confirmation, obligation: "leaderIsUnreachable" };
}

/** Judges the claim that a goal cannot be reached once faults have stopped. */
export function judgeTrap(execution: ModelExecution, name: string, goal: RecoveryGoal): Ruling {
  const { setup, path } = execution;
  const step = path.steps.findIndex(({ action }) => action.kind === "stopFaults");
  if (step === -1) return refute("faults never stop");
  const { after: start } = path.steps[step]!;

  const quorum = getQuorum(execution);
  const isNothingRequired = ({ localStates, shared }: ClusterState): boolean =>
    goal.isMet?.(localStates, quorum, shared.write) === true ||
    isExemptFromRecovery(localStates, quorum);
  const servesRequest = ({ before, after }: ClusterStep): boolean =>
    after.localStates.some((member, i) => goal.isServed?.(before.localStates[i]!, member));
  const noTrap = refute(
    `the state in which faults stop is not shown to be a trap for "${goal.name}"`,
  );
  if (!isGoalRequired(goal, start.localStates, quorum) || isNothingRequired(start)) return noTrap;

  const cluster = createConcreteCluster(withoutFaults(setup, goal.budgets ?? {}));
  const found = exploreDeadEnd(goal.request === "propose" ? followWrite(cluster) : cluster, start, {
    excludedLabels: edgeLabelFlags.repair,
    isWayOut: (each) => isNothingRequired(each.after) || servesRequest(each),
    maxStates: maxStatesWithTime,
  });
  if (found.outcome === "wayOut") return noTrap;
  if (found.outcome === "bounded") return refuteAtBound(found.bound, "trap");

  const confirmation = {
    outcome: "confirmed",
    claim: { kind: "trap", property: name, step: step + 1, goal: goal.name },
    reason: `after faults stop with a majority connected, the cluster can never ${goal.task}`,
    isViolation: true,
  } as const;
  if (found.outcome === "closed") return confirmation;
  return { ...confirmation, obligation: "goalIsUnreachable" };
}

const refuteAtBound = (bound: string, deadEnd: "deadlock" | "trap"): Rejection =>
  refute(`the limit ${bound} disables the steps that follow, so there is no ${deadEnd}`);

const giveUpOnLargeDeadEnd = (): Rejection =>
  doubt(`more than ${maxStatesWithoutTime.toLocaleString("en")} states can follow its steps`);
