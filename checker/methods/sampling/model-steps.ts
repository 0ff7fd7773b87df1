/**
 * Translates a schedule into the steps that the exact model must take to repeat it.
 *
 * An action of a schedule can stand for several steps of the model, and those have more precise names:
 *
 *     timeout at 1           tick, tick, tick
 *     restart of 2           crash, restart
 *     deliver m, deliver m   duplicate m, deliver m
 *
 * The schedule is run once more to find those steps, since only its run shows how many ticks a timeout takes.
 */

import type {
  ConcreteTimeoutStepFunction,
  StepFunctionCall,
} from "#checker/core/variant-steps/step-call.ts";
import type { ClusterActionKind } from "#model/cluster/actions.ts";
import { supports } from "#model/cluster/variants/unsupported.ts";
import type { NodeId } from "#model/raft/ids.ts";
import type { Message } from "#model/raft/message.ts";
import { isJsonEqual } from "#traces/util/json-diff.ts";
import type { ClockAction } from "./clocks.ts";
import { hasPendingRead } from "./reads.ts";
import { ScheduleRunner } from "./runner.ts";
import { hasNoRaftStep, type ScheduleAction, type ScheduleState } from "./schedule.ts";
import type { Failure } from "./shrinking/candidate.ts";

/** A step that the exact model must take. */
export interface StepToFollow {
  readonly kind: ClusterActionKind;
  readonly member: NodeId;
  /** The call of the step function whose result it must have. A crash, for example, has none. */
  readonly call?: StepFunctionCall;
}

/** An action that has been run, with the calls of the step function that it made. */
interface RecordedAction {
  readonly action: ScheduleAction;
  readonly before: ScheduleState;
  readonly after: ScheduleState;
  readonly calls: readonly StepFunctionCall[];
}

/** Lists the steps of a failure's schedule. Those that lose overdue messages are left to trace.ts. */
export function listModelSteps(
  failure: Failure,
  step: ConcreteTimeoutStepFunction,
): StepToFollow[] {
  const steps = recordActions(failure, step).flatMap(translateAction);
  // Equal messages that arrive one after the other were then each sent on their own.
  if (!supports(failure.runner.rules, "duplicates")) return steps;
  return steps.map((each, i) =>
    isDeliveredAgain(steps, i) ? { ...each, kind: "duplicate" } : each,
  );
}

function recordActions(
  { runner: { start }, execution }: Failure,
  step: ConcreteTimeoutStepFunction,
): RecordedAction[] {
  const allCalls: StepFunctionCall[] = [];
  const recordingStep: ConcreteTimeoutStepFunction = (node, input, rules) => {
    const result = step(node, input, rules);
    allCalls.push({ node, input, rules, result });
    return result;
  };
  // With the violated invariant, a timeout ends at the same tick as before, and a final panic is allowed.
  const properties = execution.violated === null ? [] : [execution.violated];
  const runner = new ScheduleRunner(start, recordingStep, properties);

  const recorded: RecordedAction[] = [];
  for (const action of execution.schedule) {
    const before = recorded.at(-1)?.after ?? runner.initial;
    const callsBefore = allCalls.length;
    const after = runner.run([action], before);
    recorded.push({ action, before, after, calls: allCalls.slice(callsBefore) });
  }
  return recorded;
}

function translateAction({ action, before, after, calls }: RecordedAction): StepToFollow[] {
  const { member } = action;
  if (hasNoRaftStep(action)) return [{ kind: action.kind, member }];

  const toSteps = (kind: ClusterActionKind) => calls.map((call) => ({ kind, member, call }));
  switch (action.kind) {
    case "restart": {
      const hasStalledDisk = before.nodes[member - 1]!.disk !== undefined;
      return [{ kind: hasStalledDisk ? "losePower" : "crash", member }, ...toSteps("restart")];
    }
    case "read":
      return toSteps(hasPendingRead(before.reads, member) ? "retryRead" : "read");
    case "tick":
    case "timeout": {
      const parts = after.lastTaken?.parts;
      return parts === undefined ? toSteps("tick") : translateTimedSteps(parts, calls);
    }
    default:
      return toSteps(action.kind);
  }
}

/** @param calls - One for each of the `parts`. */
function translateTimedSteps(parts: readonly ClockAction[], calls: readonly StepFunctionCall[]) {
  return calls.flatMap((call, i): StepToFollow[] => {
    const { kind, member } = parts[i]!;
    // In the model, a restarted member advances its timer only once its peers have connected.
    const beginsAdvance = kind === "advance" && parts[i - 1]?.kind !== "advance";
    const step = { kind, member, call };
    return beginsAdvance ? [{ kind: "peersConnect", member }, step] : [step];
  });
}

/** Returns the message that a step takes from the network. The report of a snapshot only looks like one. */
export const findDeliveredMessage = ({ kind, call }: StepToFollow): Message | undefined =>
  kind !== "reportSnapshot" && call?.input.kind === "deliver" ? call.input.message : undefined;

/**
 * Tests whether the step at `position` delivers a message that is delivered again before another copy is sent.
 * The model must then leave a copy in the network.
 */
function isDeliveredAgain(steps: readonly StepToFollow[], position: number): boolean {
  const message = findDeliveredMessage(steps[position]!);
  if (message === undefined) return false;
  for (const later of steps.slice(position + 1)) {
    if (isJsonEqual(findDeliveredMessage(later), message)) return true;
    if (later.call?.result.sent.some((sent) => isJsonEqual(sent, message))) return false;
  }
  return false;
}
