/**
 * Defines a *task*: one search for some properties, such as "is etcd-3.6 safe in the scenario
 * rejoin?".
 *
 * A task and its results are plain JSON, so any thread or machine can run it. It never contains
 * code or a path. It names a module by its hash and a property by its name, and whoever runs it
 * must have loaded both.
 */

import type { Decision, TaskRequirements } from "#checker/verdict/decide-verdict.ts";
import { isError, isViolation } from "#checker/verdict/result.ts";
import type { ProgressOptions } from "#checker/core/exhaustive/progress/checkpoints.ts";
import type { AgainstBaseScope, AnyScope } from "#checker/model-check/methods/scopes.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { Policy } from "./policy.ts";
import type { Provenance, Result, SearchName } from "./result.ts";

export interface Task extends TaskRequirements, Policy {
  readonly search: SearchName;
  /** The executions to examine, and the model that they are executions of. */
  readonly scope: AnyScope | AgainstBaseScope;
  readonly setup: ModelSetup;
  /**
   * The number of states at which each search gives up. Unlike a time limit, it gives the same
   * result on a busy machine.
   */
  readonly maxStates?: number;
  /**
   * A time limit. Only a task that the user has asked for has one, since it may have no
   * `maxStates`.
   */
  readonly maxSeconds?: number;
  /**
   * Skips the untimed proof, which takes minutes if a far-behind follower catches up one entry at a
   * time.
   */
  readonly skipsSlowProof?: true;
  readonly progressOptions: ProgressOptions;
}

/**
 * Runs a task somewhere: on this thread, in a pool of threads, or through a queue (see executors/).
 * It is called for many tasks at once, and should begin them in that order. It returns a result for
 * each property, even after a limit or an error (see failures.ts).
 *
 * @param cancellation - Aborted once nobody needs the results.
 */
export type Executor = (task: Task, cancellation: AbortSignal) => Promise<Result[]>;

/**
 * Returns the results of a task that has not run, or has not finished. Each undecided property gets
 * the verdict `why`.
 *
 * @param known - The results that the task had already decided. After a limit, all are kept. After
 *   an error, only the counterexamples are, because "holds" can no longer be trusted.
 */
export function reportUnfinishedTask(
  { search, properties }: Task,
  why: Decision & Partial<Pick<Provenance, "states">>,
  known: readonly Result[] = [],
): Result[] {
  const kept = isError(why) ? known.filter(isViolation) : known;
  const open = properties.filter((name) => !kept.some(({ property }) => property === name));
  return [...kept.map(markCutShort), ...open.map((property) => ({ search, property, ...why }))];
}

export const markCutShort = (result: Result): Result => ({ ...result, isCutShort: true });
