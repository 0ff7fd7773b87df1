/**
 * Runs the tasks of a plan, and collects their results. Every check takes this path, and a
 * comparison runs several plans on one executor:
 *
 *     request → plan.ts → tasks → an executor → run-task.ts → the core → results → verdict/decide.ts
 *
 * Tasks run in parallel, but their results count in the order of the plan. Suppose that task 3
 * finds a violation while task 1 is still running. We wait for task 1, and if that finds one too,
 * it is the one to be reported. So unless time or memory runs out, the output does not depend on
 * the number of threads.
 */

import { intersection, noop, partition, zip } from "es-toolkit";

import { afterEnd } from "#checker/verdict/decide-verdict.ts";
import { countsForVerdict, subsumesFallbacks } from "#checker/verdict/roles.ts";
import { baseComparison } from "#checker/core/properties/properties.ts";
import { findBaseFailure } from "./blame-base.ts";
import { decideOverallVerdict } from "./primary-failure.ts";
import { afterThrow, rethrowCrash } from "./failures.ts";
import type { Plan } from "./plan.ts";
import { isEndedBy } from "./policy.ts";
import type { Result, Row } from "./result.ts";
import { reportUnfinishedTask, type Executor, type Task } from "./task.ts";
import { assessWholeCheck } from "./whole-check.ts";

/** Is called after each task, with what is known and the tasks that may still run. */
type OnProgress = (soFar: Row, pending: readonly Task[]) => void;

/**
 * Runs the tasks of each plan, up to its first violation. It neither prints nor writes files.
 *
 * @throws If a bug in quorate has ended a task, unless the results have a violation.
 */
export async function runChecks(
  plans: readonly Plan[],
  execute: Executor,
  onProgress: OnProgress = noop,
): Promise<Row[]> {
  // Interleave the tasks of the plans, so that a time limit does not fall on the last plan alone.
  const started = plans.map((): StartedTask[] => []);
  for (const tasks of zip(...plans.map(({ tasks }) => tasks)))
    for (const [i, task] of tasks.entries())
      if (task !== undefined) started[i]!.push(startTask(task, started[i]!, execute));

  const rows = await Promise.all(plans.map((plan, i) => collect(plan, started[i]!, onProgress)));
  // A crash in the comparison with the base does not affect the verdict, and the output reports it.
  // So do not rethrow that one.
  const needed = rows.flatMap(({ results, advisoryResults }) => [
    ...results,
    ...advisoryResults.filter(({ property }) => property !== baseComparison.name),
  ]);
  if (decideOverallVerdict(...rows) !== "fail") rethrowCrash(needed);
  return await Promise.all(
    rows.map(async (row, i) => {
      // A plan that assesses no coverage, as for `replay --on`, is only about one execution of one
      // variant.
      const baseFailure = plans[i]!.assessesCoverage ? await findBaseFailure(row, execute) : null;
      return baseFailure === null ? row : { ...row, baseFailure };
    }),
  );
}

/** Like {@link runChecks}, for a single plan. */
export async function runCheck(plan: Plan, execute: Executor): Promise<Row> {
  const [row] = await runChecks([plan], execute);
  return row!;
}

/** Collects the results of a plan's tasks, in order. */
async function collect(
  plan: Plan,
  started: readonly StartedTask[],
  onProgress: OnProgress,
): Promise<Row> {
  let row: Row = { request: plan.request, results: plan.omitted, advisoryResults: [] };
  for (const [i, { task, cancellation, pendingResults }] of started.entries()) {
    if (task.role === "shortcut") continue;
    const results = cancellation.signal.aborted ? reportCancelled(task) : await pendingResults;
    const [counted, shown] = partition(results, (result) => countsForVerdict(task.role, result));
    row = {
      ...row,
      results: [...row.results, ...counted],
      advisoryResults: [...row.advisoryResults, ...shown],
    };
    cancelPointless(started.slice(i + 1), counted);
    onProgress(row, plan.tasks.slice(i + 1));
  }

  if (!plan.assessesCoverage) return row;
  return { ...row, results: [...row.results, ...assessWholeCheck(row, plan.tasks)] };
}

interface StartedTask {
  readonly task: Task;
  /** If the task is a fallback, the earlier tasks whose success makes it unnecessary. */
  readonly proofs: readonly StartedTask[];
  readonly cancellation: AbortController;
  readonly pendingResults: Promise<Result[]>;
}

/**
 * Submits a task to the executor. A fallback first waits for its proof, and is skipped if that
 * succeeds. The tasks after it wait too. Otherwise, they would enter the executor's queue before
 * it, and delay a violation that it finds.
 */
function startTask(task: Task, earlier: readonly StartedTask[], execute: Executor): StartedTask {
  const proofs = listProofs(task, earlier);
  const awaited = [...proofs, ...earlier.flatMap((each) => each.proofs)];
  const cancellation = new AbortController();

  async function run(): Promise<Result[]> {
    if (awaited.length > 0) {
      const outcomes = await Promise.all(awaited.map(({ pendingResults }) => pendingResults));
      if (subsumesFallbacks(outcomes.slice(0, proofs.length).flat())) return [];
    }
    return cancellation.signal.aborted ? [] : await execute(task, cancellation.signal);
  }
  return {
    task,
    proofs,
    cancellation,
    pendingResults: run().catch((error: unknown) => reportUnfinishedTask(task, afterThrow(error))),
  };
}

/**
 * Lists the earlier tasks on which a fallback depends. A scenario has one task per kind of
 * property, and only those that share a property with the fallback matter.
 */
function listProofs({ unlessProved, properties }: Task, earlier: readonly StartedTask[]) {
  const named = earlier.filter(({ task }) => task.search.id === unlessProved);
  const alike = named.filter(({ task }) => intersection(task.properties, properties).length > 0);
  return alike.length > 0 ? alike : named;
}

function cancelPointless(later: readonly StartedTask[], results: readonly Result[]): void {
  for (const { task, cancellation } of later)
    if (results.some((result) => isEndedBy(task, result))) cancellation.abort();
}

/**
 * Returns "not checked" for a canceled task's properties. A fallback might not have run anyway, so
 * it gets no results.
 */
const reportCancelled = (task: Task): Result[] =>
  task.unlessProved === undefined ? reportUnfinishedTask(task, afterEnd) : [];
