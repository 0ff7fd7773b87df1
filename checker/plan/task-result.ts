/**
 * Joins the lists of a check's report.
 *
 * A check runs tasks, such as "search every interleaving of the scenario rejoin" or "sample random
 * faults". The report has three flat lists: the tasks, the searches that ran for them, and one result
 * for each property of each task. Entries belong together if they have the same variant and task ID.
 */

import { sumBy } from "es-toolkit";

import type {
  CheckReport,
  PropertyResult,
  ResultBasis,
  SearchStatistics,
  StatusFlag,
  TaskSummary,
} from "#checker/reports/check-schema.ts";
import { isEverydayFault } from "./everyday-faults.ts";
import { isOptional, wasLeftOut } from "./status.ts";
import { listObstacles } from "./verdict.ts";

/** A result in the context of its check. The screens switch on its `status`, and never see the flags. */
export interface TaskResult extends Omit<PropertyResult, StatusFlag> {
  /** It is undefined if the task never ran. */
  readonly task: TaskSummary | undefined;
  /** Whether it is an obstacle (see verdict.ts). */
  readonly preventsPass: boolean;
  /** Whether a violation, or `--quick`, ended the check before this was decided. */
  readonly isStopped: boolean;
}

/** A result that rests on a search. Only those with the status "notChecked" do not. */
export interface SearchedResult extends TaskResult {
  readonly task: TaskSummary;
  readonly basis: ResultBasis;
}

export function joinResults({
  results,
  tasks,
}: Pick<CheckReport, "results" | "tasks">): TaskResult[] {
  const obstacles = listObstacles(results);
  const violations = results.filter(({ status }) => status.kind === "violated");

  return results.map((result) => ({
    ...result,
    task: tasks.find((task) => isSameTask(task, result)),
    preventsPass: obstacles.includes(result),
    isStopped: wasLeftOut(result, "stopped", "quick") || wasOvertaken(result, violations),
  }));
}

/**
 * A sample that finds a violation of one property ends there, and leaves its other properties unknown.
 * That must not be shown as "none found". Nor must another task's attempt at the violated property.
 */
function wasOvertaken(result: PropertyResult, violations: readonly PropertyResult[]): boolean {
  const isExtraAttempt = result.role === "added" && isOptional(result);
  if (!isExtraAttempt || result.status.kind === "notChecked") return false;

  return violations
    .filter(({ variant }) => variant === result.variant)
    .some(({ taskId, property }) => taskId === result.taskId || property === result.property);
}

export const wasSearched = (result: TaskResult): result is SearchedResult =>
  result.task !== undefined && result.basis !== undefined;

type TaskKey = Pick<PropertyResult, "variant" | "taskId">;

export const isSameTask = (a: TaskKey, b: TaskKey): boolean =>
  a.variant === b.variant && a.taskId === b.taskId;

/** A task may try several methods in turn. A result rests only on the one that produced it. */
const restsOn = (result: PropertyResult, search: SearchStatistics): boolean =>
  isSameTask(result, search) && result.method === search.method;

/** Returns the limit, or the interrupt, that ended the search behind a result. */
export function findStopReason(result: PropertyResult, { explorations }: CheckReport) {
  const stopped = explorations.findLast((search) => restsOn(result, search) && search.stopReason);
  return stopped?.stopReason;
}

/** Adds up the states of the exhaustive searches behind some results. A shared search counts once. */
export function countSearchedStates({
  results,
  explorations,
}: Pick<CheckReport, "results" | "explorations">): number {
  const exhaustive = results.filter(({ basis }) => basis?.kind === "exhaustive");
  const searches = explorations.filter((search) =>
    exhaustive.some((result) => restsOn(result, search)),
  );
  return sumBy(searches, ({ states }) => states);
}

/** Tests whether the built-in variant that a custom one changes, its base, violates the property. */
export const isViolatedByBase = ({ base }: PropertyResult): boolean => base?.verdict === "violated";

/** Tests whether a result is from one of the small scenarios of everyday-faults.ts, even if that did not run. */
export const isFromEverydayFault = ({ taskId }: PropertyResult): boolean =>
  isEverydayFault({ id: taskId });

/**
 * Samples usually let clocks drift without limit, which breaks even a correct lease. So a module may
 * declare the `timing` that it assumes, and gets one sample that respects it.
 */
export const isTimedSample = ({ task }: TaskResult): boolean =>
  task?.kind === "sample" && task.network.skew !== "async";
