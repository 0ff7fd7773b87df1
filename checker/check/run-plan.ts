/**
 * Runs a check. Every check takes this path, and a comparison is several of them on one executor:
 *
 *     question → plan.ts → tasks → an executor → run-task.ts → the core → results → decide-answer.ts
 *
 * Tasks run in parallel, but their results count in the order of the plan. Suppose that task 3 finds a
 * violation while task 1 is still running. We wait for task 1, and if that finds one too, it is the one
 * to be reported. So the answer does not depend on the number of threads, or on their speed.
 */

import { noop } from "es-toolkit";

import { afterCrash, afterEnd } from "./decide-verdict.ts";
import type { Plan } from "./plan.ts";
import { isEndedBy } from "./policy.ts";
import type { Result, Row } from "./result.ts";
import { leaveOpen, type Executor, type Task } from "./task.ts";
import { assessCoverage, decideAnswer } from "./decide-answer.ts";

/** Is called after each task, with what is known and the tasks that may still run. */
type OnProgress = (soFar: Row, pending: readonly Task[]) => void;

/**
 * Runs the tasks of each plan, up to its first violation. It neither prints nor writes files.
 *
 * @throws What the executor has thrown, unless that would hide a violation.
 */
export async function runChecks(
  plans: readonly Plan[],
  execute: Executor,
  onProgress: OnProgress = noop,
): Promise<Row[]> {
  const crashes: unknown[] = [];
  const executeSafely: Executor = (task, cancellation) =>
    execute(task, cancellation).catch((error: unknown) => {
      if (!cancellation.aborted) crashes.push(error);
      return leaveOpen(task, afterCrash(error));
    });

  const rows = await Promise.all(plans.map((plan) => runPlan(plan, executeSafely, onProgress)));
  if (crashes.length > 0 && decideAnswer(...rows) !== "fail") throw crashes[0];
  return rows;
}

/** Like {@link runChecks}, for a single plan. */
export async function runCheck(
  plan: Plan,
  execute: Executor,
  onProgress?: OnProgress,
): Promise<Row> {
  const [row] = await runChecks([plan], execute, onProgress);
  return row!;
}

async function runPlan(plan: Plan, execute: Executor, onProgress: OnProgress): Promise<Row> {
  let row: Row = { question: plan.question, results: plan.omitted, besideBase: [] };
  const pending = new Set([...plan.tasks, ...plan.fallbacks.map(({ task }) => task)]);
  const isPointless = (task: Task) => row.results.some((result) => isEndedBy(task, result));

  /** Starts all tasks at once, and adds their results to the row in order. */
  async function runInOrder(tasks: readonly Task[]): Promise<void> {
    const started = tasks.map((task) => {
      const cancellation = new AbortController();
      return { task, cancellation, answer: execute(task, cancellation.signal) };
    });
    for (const { task, cancellation, answer } of started) {
      const results = cancellation.signal.aborted ? leaveOpen(task, afterEnd) : await answer;
      row = addResults(row, task.affectsAnswer ? "results" : "besideBase", results);
      pending.delete(task);

      const counted = task.affectsAnswer ? results : [];
      for (const later of started.filter((each) => pending.has(each.task)))
        if (counted.some((result) => isEndedBy(later.task, result))) later.cancellation.abort();
      onProgress(row, [...pending]);
    }
  }

  await runInOrder(plan.tasks);

  const needed = plan.fallbacks.filter(
    ({ proof, task }) => !isProved(proof, row) && !isPointless(task),
  );
  await runInOrder(needed.map(({ task }) => task));

  return plan.assessesCoverage ? addResults(row, "results", assessCoverage(row)) : row;
}

function addResults(row: Row, list: "results" | "besideBase", results: readonly Result[]): Row {
  return { ...row, [list]: [...row[list], ...results] };
}

function isProved(proof: string, { results }: Row): boolean {
  const ofProof = results.filter(({ search, cause }) => search.id === proof && cause !== "skipped");
  return ofProof.length > 0 && ofProof.every(({ verdict }) => verdict === "holds");
}
