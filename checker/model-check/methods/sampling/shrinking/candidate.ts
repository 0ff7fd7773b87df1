/**
 * Runs a *candidate* for the shrinker: an edited copy of a failing list of actions, which may or may
 * not fail too.
 *
 * An early edit alters the messages that are sent later. If an election is removed, "deliver the MsgApp
 * of term 3" names a message that no longer exists. So each delivery remembers its *source*, the step
 * that sent its message, and delivers whatever that step sends now. A delayed message thus stays
 * delayed, although its term or index has changed.
 */

import { takeWhile } from "es-toolkit";

import type { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import type {
  ScheduleAction,
  ScheduleState,
} from "#checker/model-check/methods/sampling/schedule.ts";
import type { NodeId } from "#model/raft/ids.ts";
import { lastIndex, lastTerm } from "#model/raft/log.ts";
import type { Message } from "#model/raft/message.ts";

/** An execution that shows a bug. */
export interface FailingExecution {
  readonly runner: ScheduleRunner;
  readonly execution: ScheduleState;
  /** The members that crash at its end. */
  readonly down: readonly NodeId[];
}

/** An action that has been run. The state `after` it also serves as its identity. */
export interface ExecutedAction {
  readonly action: ScheduleAction;
  readonly after: ScheduleState;
  /** For a delivery, the `after` of the step that sent the message. */
  readonly source: ScheduleState | undefined;
}

/**
 * An edited execution to try. Until it is run, its steps still hold the results of the execution that
 * it was copied from.
 */
export interface Candidate extends Omit<FailingExecution, "execution"> {
  readonly steps: readonly ExecutedAction[];
}

/**
 * Which MsgApp a delivery takes when a candidate is run:
 * - "fromSource": the one that its source sends now, as for any other message.
 * - "fitting": preferably one that continues the receiver's log. This helps after an edit that changes
 *   the lengths of the logs, when the receiver would reject the source's message.
 */
export type AppendChoice = "fromSource" | "fitting";

/** Returns the steps of a failure, each with its source. */
export function listSteps({ runner, execution }: FailingExecution): ExecutedAction[] {
  const steps: ExecutedAction[] = [];
  for (const action of execution.schedule) appendStep(steps, runner, action);
  return steps;
}

/**
 * Runs a candidate up to its first violation, and drops the actions that are no longer enabled.
 *
 * @param known - A candidate that has already been run. Their common prefix is not run again.
 */
export function runCandidate(
  { runner, down, steps: planned }: Candidate,
  known: Candidate,
  appends: AppendChoice,
): FailingExecution & Candidate {
  const steps =
    runner === known.runner ? takeWhile(planned, (step, i) => step === known.steps[i]) : [];

  /** Maps the old result of each step that was run again to its new one, or to null if it was dropped. */
  const reruns = new Map<ScheduleState, ScheduleState | null>();
  for (const step of planned.slice(steps.length)) {
    if (steps.at(-1)?.after.violated) break;
    let { action } = step;
    if (action.kind === "deliver" && step.source !== undefined) {
      const old = action.message;
      const fitting = appends === "fitting" ? findFittingAppend(steps, old) : undefined;
      const resent = findCounterpart(old, step.source, reruns.get(step.source));
      action = { ...action, message: fitting ?? resent ?? old };
    }
    reruns.set(step.after, appendStep(steps, runner, action));
  }
  return { runner, down, steps, execution: steps.at(-1)?.after ?? runner.initial };
}

/** Applies an action after `steps`, and returns the result, or null if it is not enabled. */
function appendStep(steps: ExecutedAction[], runner: ScheduleRunner, requested: ScheduleAction) {
  const after = runner.apply(steps.at(-1)?.after ?? runner.initial, requested);
  if (after === null) return null;
  // The runner may have delivered a similar message instead of the requested one.
  const { action } = after.lastTaken!;
  const sender =
    action.kind === "deliver"
      ? steps.findLast((step) => step.after.lastSent.includes(action.message))
      : undefined;
  steps.push({ action, after, source: sender?.after });
  return after;
}

/** Finds what a source now sends instead of `old`: the message in the same position, or else a similar one. */
function findCounterpart(
  old: Message,
  oldSource: ScheduleState,
  newSource: ScheduleState | null | undefined,
): Message | undefined {
  if (!newSource) return undefined;
  const isSimilar = ({ to, type }: Message): boolean => to === old.to && type === old.type;
  const inSamePosition = newSource.lastSent[oldSource.lastSent.indexOf(old)];
  if (inSamePosition !== undefined && isSimilar(inSamePosition)) return inSamePosition;
  return newSource.lastSent.findLast(isSimilar);
}

/** If `old` is an append, finds the latest one on the same link that continues the log of its receiver. */
function findFittingAppend(steps: readonly ExecutedAction[], old: Message): Message | undefined {
  const receiver = steps.at(-1)?.after.nodes[old.to - 1];
  if (old.type !== "MsgApp" || receiver === undefined) return undefined;
  const fits = (sent: Message): boolean =>
    sent.from === old.from &&
    sent.to === old.to &&
    sent.entries.length > 0 &&
    sent.term >= receiver.term &&
    sent.index === lastIndex(receiver.log) &&
    sent.logTerm === lastTerm(receiver.log);
  return steps.findLast(({ after }) => after.lastSent.some(fits))?.after.lastSent.findLast(fits);
}
