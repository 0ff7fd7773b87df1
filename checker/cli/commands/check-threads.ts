/**
 * Decides on which threads `quorate check` searches. A worker takes time to start, so a small check uses
 * none, and the command's own thread usually stands in for the first worker of a larger one.
 */

import { availableParallelism } from "node:os";

import { difference, range } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import { listModuleInvariants } from "#checker/core/variant-steps/loaded-module.ts";
import { answerTask } from "#checker/plan/answer.ts";
import type { TaskRunner } from "#checker/plan/check-state.ts";
import type { SearchLimitOptions } from "#checker/check/options/schema.ts";
import type { Plan } from "#checker/plan/planned-task.ts";
import type { WorkerPool } from "#checker/plan/threads/worker-pool.ts";
import { hasUserModule } from "#checker/variants/mutants.ts";
import { UsageError } from "#traces/util/usage-error.ts";

/** Under either of these limits, the start of a worker would take too much of the check's time. */
const briefCheck = { maxSeconds: 5, maxStates: 10_000 };

/** @throws UsageError if `--jobs` asks for threads that the check cannot use. */
export function countThreads(
  plans: readonly Plan[],
  { jobs, maxStates = Infinity, maxSeconds = Infinity }: SearchLimitOptions & { jobs?: number },
): number {
  if (hasPropertyFile(plans)) {
    if (jobs === undefined || jobs === 1) return 1;
    throw new UsageError(`--jobs ${jobs} has no effect: a property file runs on one thread.`);
  }

  const isBrief = maxStates <= briefCheck.maxStates || maxSeconds <= briefCheck.maxSeconds;
  return Math.min(plans.flat().length, jobs ?? (isBrief ? 1 : availableParallelism()));
}

/** Returns a runner for each thread of the pool. */
export function listRunners(
  plans: readonly Plan[],
  pool: WorkerPool,
  limits: Limits,
): TaskRunner[] {
  const usesThisThread = maySearchOnThisThread(plans, pool.size, limits);
  return range(pool.size).map((i) => (i === 0 && usesThisThread ? answerTask : pool.answer));
}

/** A module's code may never return, and only a worker can be ended. */
function maySearchOnThisThread(plans: readonly Plan[], threads: number, limits: Limits): boolean {
  const rules = plans.map(([first]) => first!.setup.variant.rules);
  if (rules.every(({ module }) => module === undefined)) return true;

  // A hang would keep this thread from receiving the results of the others.
  if (threads > 1) return false;

  // On one thread, it would use up the time of the rows that come after it.
  const endangersLaterRows =
    rules.slice(0, -1).some(hasUserModule) && limits.remainingMs < Infinity;
  return !endangersLaterRows || hasPropertyFile(plans);
}

/** A property from a file is a function, which cannot be sent to a worker. A module brings its own. */
function hasPropertyFile(plans: readonly Plan[]): boolean {
  const properties = plans
    .flat()
    .flatMap((task) => difference(task.properties, listModuleInvariants(task.setup.variant)));
  return properties.some((property) => "origin" in property);
}
