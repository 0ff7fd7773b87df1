/**
 * Finds the step of the model that corresponds to one step of a simulated run, so that the run can be
 * recorded as a trace (see record-run.ts).
 *
 * The two must have the same action, send the same messages and lead to the same node. But a node of
 * the model can stand for several concrete ones. For example, a follower in the run has a timeout of 13
 * ticks, whereas the model knows only that its timeout is between 10 and 19.
 */

import { minBy, omit, sumBy } from "es-toolkit";

import type { MemberStep } from "#model/cluster/concrete.ts";
import { appliesOwnRemoval } from "#model/cluster/member-transition.ts";
import type { Member } from "#model/cluster/member.ts";
import type { ClusterStep, Path } from "#model/cluster/path.ts";
import { guaranteesOf } from "#model/cluster/variants/guarantees.ts";
import { computeMaxElectionTimeout } from "#model/raft/election.ts";
import type { StepFunctionCall } from "#model/raft/inputs.ts";
import type { NodeState } from "#model/raft/node.ts";
import type { RaftRules } from "#model/raft/rules.ts";
import type { Writable } from "#model/raft/update.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";

/** An action of a run, with the call of the step function whose result the model must reproduce. */
export type RunStep = Pick<MemberStep, "action"> & Partial<Pick<MemberStep, "call">>;

/** Extends a path by a step, and returns whether the model has that step. */
export function followStep(path: Path, { action, call }: RunStep): boolean {
  const position = action.member - 1;
  const hasResult = ({ sent, after }: ClusterStep): boolean =>
    call === undefined ||
    (isJsonEqual(sent, call.result.sent) && standsFor(after.localStates[position]!, call));
  const candidates = path
    .listEnabled(action.member)
    .filter((next) => isSameAction(next.action, action) && hasResult(next));

  // If the inbox has two equal messages, deliver the older one, because it would exceed the maximum
  // delay first.
  const step = minBy(candidates, ({ after }) =>
    sumBy(after.localStates[position]!.inbox, ({ age }) => age),
  );
  if (step !== undefined) path.push(step);
  return step !== undefined;
}

/** The fields of an action that hold its random timeouts, in a trace or in a random execution. */
const chanceFields = ["draw", "draws", "fires"];

/** Tests whether two actions are equal, apart from their random timeouts. */
export const isSameAction = (a: object, b: object): boolean =>
  isJsonEqual(omit(a, chanceFields as never[]), omit(b, chanceFields as never[]));

/**
 * Tests whether a member of the model represents the concrete result of a call. The two must be equal,
 * except for three fields that the model abstracts in order to have fewer states.
 */
function standsFor(member: Member, { node: before, result, rules }: StepFunctionCall): boolean {
  if (member.panic !== null || result.panic !== null) return member.panic === result.panic;
  // A member that applies its own removal stops, and keeps only what is on its disk.
  if (!member.up) return appliesOwnRemoval(before, result.node);
  const { node } = member;
  const concrete = result.node;

  // 1. The model may not have chosen the election timeout yet.
  if (!allowsTimeout(node, concrete.timeout, rules)) return false;
  const comparable: Writable<NodeState> = omit(node, ["maxTimeout", "undrawn"]);
  comparable.timeout = concrete.timeout;
  comparable.timeoutOpen = false;

  // 2. The model clears `pendingConfIndex` when it is no longer needed.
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
