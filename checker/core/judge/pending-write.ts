/**
 * Judges whether an execution leaves a client's write pending forever, which violates
 * EventuallyCommitted.
 *
 * For example, a follower forwards the write, and the leader never appends it. A search tracks what has
 * become of the write (its `WriteHistory`) in its states, but a trace has only the step "propose" and
 * what follows it. So we rebuild the history from those steps. properties/client-write.ts defines what
 * must happen to a write.
 */

import type { WriteHistory } from "#model/cluster/environment.ts";
import type { ClusterStep } from "#model/cluster/path.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import type { TraceClaim } from "#traces/format/documents.ts";
import {
  classifyHandling,
  explainPendingWrite,
  isClientWaiting,
  isOrdinaryAction,
  isWritePending,
  listUnsubmittedWrites,
  recordWriteStep,
} from "#checker/core/properties/client-write.ts";
import { mustEndJoint, requestsManualJoint } from "#checker/core/properties/joint-consensus.ts";
import { listLeadersWithQuorum } from "#checker/core/properties/leaders.ts";
import { getQuorum, type Confirmation, type ModelExecution } from "./ruling.ts";

/**
 * Returns the history of the last write of an execution if it stays pending, and no fault or request
 * follows it.
 *
 * @param ending - The steps that then repeat forever, or the last one if every member is down.
 */
export function findPendingWrite(
  execution: ModelExecution,
  ending: readonly ClusterStep[],
): WriteHistory | undefined {
  const { steps } = execution.path;
  const position = steps.findLastIndex(({ action }) => action.kind === "propose");
  if (position === -1) return undefined;
  const submission = steps[position]!;
  const later = steps.slice(position + 1);
  if (!later.every(isOrdinary)) return undefined;

  const quorum = getQuorum(execution);
  const endsJoint = mustEndJoint(execution.setup, noteJointRequests(execution, submission.before));
  const observed = [submission, ...later, ...ending].map((step) => observeStep(execution, step));
  const staysPending = (write: WriteHistory): boolean =>
    ending.every(({ after }) => isWritePending(write, after.localStates, quorum));

  // The trace does not say for which leader the write was meant, and an inconsistent cluster may have two.
  return listUnsubmittedWrites(submission.before.localStates, quorum)
    .filter(({ connected }) => connected.includes(submission.action.member))
    .map((write) => observed.reduce(recordWriteStep, { ...write, endsJoint }))
    .find(staysPending);
}

const isOrdinary = ({ action, before }: ClusterStep): boolean =>
  isOrdinaryAction(action, before.localStates[action.member - 1]!);

/** Returns what the history of a write reads of a step. */
function observeStep({ cluster }: ModelExecution, step: ClusterStep) {
  const before = step.before.localStates[step.action.member - 1]!.node;
  const after = step.after.localStates[step.action.member - 1]!.node;
  const isSubmission = step.action.kind === "propose";
  return { isSubmission, handling: classifyHandling(cluster, before, step), before, after };
}

/** Adds `hasManualJoint` to a state, which a search records as it goes (see `followJointRequests`). */
function noteJointRequests({ setup, path }: ModelExecution, state: ClusterState): ClusterState {
  const allowsAnyChange = Boolean(setup.scenario.budgets.reconfigurations);
  if (!allowsAnyChange || !path.steps.some(({ action }) => requestsManualJoint(action)))
    return state;
  return { ...state, shared: { ...state.shared, hasManualJoint: true } };
}

/**
 * Confirms that a pending write is a violation. A leader that keeps its quorum must commit what it has
 * appended, and the execution alone shows that it does not. In any other case, the write had to commit
 * only if the cluster had settled before it, so the ruling leaves that as an obligation for a search.
 */
export function confirmPendingWrite(
  execution: ModelExecution,
  claim: TraceClaim,
  write: WriteHistory,
): Confirmation {
  const members = execution.path.state.localStates;
  const reason = explainPendingWrite(write, members);
  const confirmation = { outcome: "confirmed", claim, reason, isViolation: true } as const;
  if (write.isLeaderLost) return { ...confirmation, obligation: "leaderWasStable" };

  const leaders = listLeadersWithQuorum(members, getQuorum(execution));
  const keepsQuorum = leaders.some(({ node }) => node.id === write.leader);
  const awaitsCommit = write.entry !== null && isClientWaiting(write, members);
  if (keepsQuorum && awaitsCommit) return confirmation;
  return { ...confirmation, obligation: "clusterHadSettled" };
}
