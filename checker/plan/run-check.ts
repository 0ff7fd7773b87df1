/**
 * Runs a check. Every check takes the same path:
 *
 * 1. plan.ts turns one of the suites in suites/ into tasks.
 * 2. scheduler.ts gives each task a thread and a share of the time.
 * 3. answer.ts runs the methods of a task, until their findings decide it.
 * 4. check-state.ts collects the findings, and skips the tasks that they make pointless.
 * 5. results.ts turns the findings into results, and verdict.ts those into the verdict.
 */

import type { Limits } from "#checker/core/explore/limits.ts";
import { answerTask } from "./answer.ts";
import type { TaskRunner } from "./check-state.ts";
import type { Plan } from "./planned-task.ts";
import type { CheckResult } from "./results.ts";
import { Scheduler } from "./scheduler.ts";

/**
 * Checks one variant. It neither prints nor writes files. If a limit is reached or the check is
 * interrupted, the undecided properties get the verdict "unknown".
 *
 * @param plan - The result of `resolvePlan`.
 * @param onPartial - Receives the result that stands if the current methods never return.
 * @throws UsageError if a variant module or a user's property breaks its contract.
 */
export const check = (
  plan: Plan,
  limits: Limits,
  runners: readonly TaskRunner[] = [answerTask],
  onPartial?: (result: CheckResult) => void,
): Promise<CheckResult> => new Scheduler(runners).add([plan], limits, onPartial)[0]!;
