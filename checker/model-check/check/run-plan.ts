/**
 * Runs a check. Every check takes this path, and a comparison is several of them on one executor:
 *
 *     question → plan.ts → tasks → an executor → run-task.ts → the core → results → ../answer
 *
 * Tasks run in parallel, but their results count in the order of the plan. Suppose that task 3 finds a
 * violation while task 1 is still running. We wait for task 1, and if that finds one too, it is the one
 * to be reported. So unless time or memory runs out, the answer does not depend on the threads.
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
import { leaveOpen, type Executor, type Task } from "./task.ts";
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
  // The plans take turns, so that a time limit does not fall on the last one alone.
  const started = plans.map((): StartedTask[] => []);
  for (const tasks of zip(...plans.map(({ tasks }) => tasks)))
    for (const [i, task] of tasks.entries())
      if (task !== undefined) started[i]!.push(startTask(task, started[i]!, execute));

  const rows = await Promise.all(plans.map((plan, i) => collect(plan, started[i]!, onProgress)));
  // A crash in the comparison with the base takes nothing from the answer, and its line says what happened.
  const needed = rows.flatMap(({ results, besideBase }) => [
    ...results,
    ...besideBase.filter(({ property }) => property !== baseComparison.name),
  ]);
  if (decideOverallVerdict(...rows) !== "fail") rethrowCrash(needed);
  return await Promise.all(
    rows.map(async (row, i) => {
      // A plan without coverage, as for `replay --on`, asks only about one execution of one variant.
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
  let row: Row = { question: plan.question, results: plan.omitted, besideBase: [] };
  for (const [i, { task, cancellation, answer }] of started.entries()) {
    if (task.role === "shortcut") continue;
    const results = cancellation.signal.aborted ? reportCancelled(task) : await answer;
    const [counted, shown] = partition(results, (result) => countsForVerdict(task.role, result));
    row = {
      ...row,
      results: [...row.results, ...counted],
      besideBase: [...row.besideBase, ...shown],
    };
    cancelPointless(started.slice(i + 1), counted);
    onProgress(row, plan.tasks.slice(i + 1));
  }

  if (!plan.assessesCoverage) return row;
  return { ...row, results: [...row.results, ...assessWholeCheck(row, plan.tasks)] };
}

interface StartedTask {
  readonly task: Task;
  /** For a fallback, the tasks that can subsume it. */
  readonly proofs: readonly StartedTask[];
  readonly cancellation: AbortController;
  readonly answer: Promise<Result[]>;
}

/**
 * A fallback first waits for its proof, and has no results if that succeeds. The tasks after it wait too. They
 * would otherwise enter the executor's queue before it, and hold back a violation that it finds.
 */
function startTask(task: Task, earlier: readonly StartedTask[], execute: Executor): StartedTask {
  const proofs = listProofs(task, earlier);
  const awaited = [...proofs, ...earlier.flatMap((each) => each.proofs)];
  const cancellation = new AbortController();

  async function run(): Promise<Result[]> {
    if (awaited.length > 0) {
      const answers = await Promise.all(awaited.map(({ answer }) => answer));
      if (subsumesFallbacks(answers.slice(0, proofs.length).flat())) return [];
    }
    return cancellation.signal.aborted ? [] : await execute(task, cancellation.signal);
  }
  return {
    task,
    proofs,
    cancellation,
    answer: run().catch((error: unknown) => leaveOpen(task, afterThrow(error))),
  };
}

/** A scenario has a task for each kind of property. Those for other properties than the fallback's do not matter. */
function listProofs({ unlessProved, properties }: Task, earlier: readonly StartedTask[]) {
  const named = earlier.filter(({ task }) => task.search.id === unlessProved);
  const alike = named.filter(({ task }) => intersection(task.properties, properties).length > 0);
  return alike.length > 0 ? alike : named;
}

function cancelPointless(later: readonly StartedTask[], results: readonly Result[]): void {
  for (const { task, cancellation } of later)
    if (results.some((result) => isEndedBy(task, result))) cancellation.abort();
}

/** A fallback might not have run anyway, so it is not listed among what was left unchecked. */
const reportCancelled = (task: Task): Result[] =>
  task.unlessProved === undefined ? leaveOpen(task, afterEnd) : [];
