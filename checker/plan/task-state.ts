/**
 * Tracks how far each task of a check has come, and decides which tasks are no longer needed.
 *
 * Tasks run in parallel, but the report must be the same as if they had run in the order of the plan.
 * So only an earlier task can cause a task to be skipped. Suppose that task 3 finds a violation while
 * task 1 is still running. Task 4 is skipped at once, but task 1 goes on. If task 1 then finds a
 * violation too, task 3 is skipped after the fact, and its findings are discarded.
 */

import type { MethodRun } from "#checker/core/findings/method.ts";
import type { PropertyResult, SkipReason } from "#checker/reports/check-schema.ts";
import type { PlannedTask } from "./planned-task.ts";
import { isSafetyResult } from "./verdict.ts";

export interface TaskState {
  readonly task: PlannedTask;
  /** The furthest stage that the task has reached. A skip or an error leaves it unchanged. */
  stage: "waiting" | "started" | "answered";
  /** What the task's methods have found so far. */
  runs: readonly MethodRun[];
  /** Empty until the task is answered. */
  results: readonly PropertyResult[];
  /** What the task has thrown. The error is wrapped, because a module can throw any value. */
  failure: { readonly error: unknown } | null;
  /** A task can be skipped at any stage, and then stays skipped. */
  skipReason: SkipReason | null;
}

export const isSkipped = ({ skipReason }: TaskState): boolean => skipReason !== null;

export const isAnsweredOrSkipped = (state: TaskState): boolean =>
  state.stage === "answered" || isSkipped(state);

/**
 * Sets the `skipReason` of each task that the plan skips, or that earlier tasks have made unnecessary.
 *
 * @param states - In the order of the plan.
 */
export function updateSkipReasons(states: readonly TaskState[]): void {
  const earlierResults: PropertyResult[] = [];
  let hasEarlierError = false;
  for (const state of states) {
    const { task } = state;
    const whyUnneeded = hasEarlierError ? "stopped" : explainUnneeded(task, earlierResults);
    state.skipReason = chooseSkipReason(task, whyUnneeded) ?? state.skipReason;
    if (isSkipped(state)) continue;

    earlierResults.push(...state.results);
    hasEarlierError ||= state.failure !== null;
  }
}

/** Returns null if the task is still needed after these results. */
function explainUnneeded(
  task: PlannedTask,
  earlierResults: readonly PropertyResult[],
): SkipReason | null {
  const resultsOfProof = earlierResults.filter(({ taskId }) => taskId === task.unless);
  if (resultsOfProof.some(({ verdict }) => verdict === "holds")) return "proved";

  const violations = earlierResults.filter(({ verdict }) => verdict === "violated");
  if (task.stoppedBy === "anyViolation" && violations.length > 0) return "stopped";
  if (task.stoppedBy === "safetyViolation" && violations.some(isSafetyResult)) return "stopped";

  // No task has anything left to find once all of its properties are violated.
  const violated = violations.map(({ property }) => property);
  return task.properties.every(({ name }) => violated.includes(name)) ? "stopped" : null;
}

/**
 * A task can be both skipped by the plan, as with `--crashes 0`, and unneeded. The report normally gives
 * the plan's reason. But a fallback only stands in for a proof, and if the fallback is unneeded, it does
 * not matter that it could not have run.
 */
function chooseSkipReason(task: PlannedTask, whyUnneeded: SkipReason | null): SkipReason | null {
  if (task.isFallback && whyUnneeded !== null) return whyUnneeded;
  return task.skipped ?? whyUnneeded;
}
