/**
 * Finds the step of the exact model that repeats one step of a schedule, for trace.ts.
 *
 * The two must have the same action, send the same messages and lead to the same node. But a node of the
 * model can stand for several concrete ones. For example, a follower in the schedule has drawn a timeout of
 * 13 ticks, whereas the model knows only that its timeout is between 10 and 19.
 */

import { minBy, omit, sumBy } from "es-toolkit";

import { toNodeInput } from "#checker/core/variant-steps/recover-call.ts";
import type { StepFunctionCall } from "#checker/core/variant-steps/step-call.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { appliesOwnRemoval } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterStep, Path } from "#model/cluster/path.ts";
import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { Writable } from "#model/raft/update.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import { findDeliveredMessage, type StepToFollow } from "./model-steps.ts";

/** Extends a path by a step, and returns whether the model has that step. */
export function followStep(path: Path, step: StepToFollow): boolean {
  if (step.kind === "lose") return loseOldestMessage(path, step.member);
  return path.take((next) => isSameAction(next.action, step) && hasResult(next, step), step.member);
}

/** Extends a path by the loss of the oldest message to a member, and returns whether there is one. */
export function loseOldestMessage(path: Path, member: NodeId): boolean {
  const losses = path.listEnabled(member).filter(({ action }) => action.kind === "lose");
  // The loss of the oldest message leaves the youngest inbox.
  const sumRemainingAges = ({ after }: ClusterStep) =>
    sumBy(after.localStates[member - 1]!.inbox, ({ age }) => age);
  const loss = minBy(losses, sumRemainingAges);
  if (loss === undefined) return false;
  path.push(loss);
  return true;
}

function isSameAction(action: ClusterAction, step: StepToFollow): boolean {
  if (action.kind !== step.kind) return false;
  if (action.kind === "input" || action.kind === "restart")
    return isJsonEqual(toNodeInput(action), omit(step.call!.input, ["draws"]));
  const message = "message" in action ? action.message : undefined;
  return isJsonEqual(message, findDeliveredMessage(step));
}

function hasResult({ sent, after }: ClusterStep, { member, call }: StepToFollow): boolean {
  if (call === undefined) return true;
  return isJsonEqual(sent, call.result.sent) && standsFor(after.localStates[member - 1]!, call);
}

/**
 * Tests whether a member of the model stands for the concrete result of a call. The two must be equal, but for
 * three fields that the model simplifies in order to have fewer states.
 */
function standsFor(member: Member, { node: before, result, rules }: StepFunctionCall): boolean {
  if (member.panic !== null || result.panic !== null) return member.panic === result.panic;
  // A member that applies its own removal stops, and keeps only what is on its disk.
  if (!member.up) return appliesOwnRemoval(before, result.node);
  const { node } = member;
  const concrete = result.node;

  // 1. The election timeout may still be open.
  if (!allowsTimeout(node, concrete.timeout, rules)) return false;
  const comparable: Writable<NodeState> = omit(node, ["maxTimeout", "undrawn"]);
  comparable.timeout = concrete.timeout;
  comparable.timeoutOpen = false;

  // 2. The model clears this index when it is no longer needed.
  comparable.pendingConfIndex = concrete.pendingConfIndex;

  // 3. The model stops the timer of a member that cannot campaign, at some point after the shortest timeout.
  const mayHaveStopped =
    guaranteesOf(rules).ignoresDeadFields && node.electionElapsed >= rules.electionTick;
  if (mayHaveStopped)
    comparable.electionElapsed = Math.max(concrete.electionElapsed, node.electionElapsed);

  return isJsonEqual(comparable, concrete);
}

/** Tests whether a timeout is among those that a node of the model leaves open. */
function allowsTimeout(node: NodeState, timeout: number, rules: RaftRules): boolean {
  const highest = node.timeoutOpen
    ? (node.maxTimeout ?? computeMaxElectionTimeout(rules))
    : node.timeout;
  if (timeout > highest) return false;
  if (node.undrawn === undefined) return timeout >= node.timeout;
  return node.undrawn.some((choice) => choice.timeout === timeout);
}
