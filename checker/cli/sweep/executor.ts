/** Defines how the jobs of a sweep are run, and runs them on this machine. See also queue.ts. */

import type { CheckReport } from "#checker/reports/check-schema.ts";
import { buildCheckReport } from "#checker/plan/results.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { check } from "#checker/plan/run-check.ts";
import { getDefaultMaxSeconds, startLimits } from "#checker/check/executors/default-limits.ts";
import { restoreTask } from "#checker/plan/threads/job.ts";
import type { SweepJob } from "./plan.ts";
import { WorkerPool } from "#checker/plan/threads/worker-pool.ts";

/** The report of a job, or the reason why it failed. */
export interface JobOutcome {
  readonly result: CheckReport | null;
  readonly error?: string;
  /** Whether the job failed because of the user's input, such as a variant module that throws. */
  readonly isUsageError?: boolean;
}

/**
 * Runs jobs. The promise resolves when every job has an outcome, or soon after `signal` is aborted.
 */
export type JobExecutor = (
  jobs: readonly SweepJob[],
  onOutcome: (job: SweepJob, outcome: JobOutcome) => void,
  signal: AbortSignal,
) => Promise<void>;

/**
 * Runs a job of a sweep. A failure is an outcome, so that the other jobs can continue. A job that runs
 * out of memory beside other jobs is repeated alone.
 */
export function runSweepJob(pool: WorkerPool, job: SweepJob, signal: AbortSignal) {
  async function attempt(failedAttempt?: JobOutcome): Promise<JobOutcome> {
    if (failedAttempt !== undefined && signal.aborted) return failedAttempt;
    return await attemptJob(pool, job, signal);
  }
  return pool.gate.run(attempt, ranOutOfMemory);
}

const ranOutOfMemory = ({ result }: JobOutcome): boolean =>
  result !== null && result.explorations.some(({ stopReason }) => stopReason === "memory");

async function attemptJob(
  pool: WorkerPool,
  { tasks, limits: asked }: SweepJob,
  signal: AbortSignal,
): Promise<JobOutcome> {
  try {
    const restored = tasks.map(restoreTask);
    const { maxSeconds = getDefaultMaxSeconds(restored) } = asked;
    const limits = startLimits({ ...asked, maxSeconds }).with({
      isInterrupted: () => signal.aborted,
    });
    const result = await check(restored, limits, [pool.answer]);
    return { result: buildCheckReport([result]) };
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    return { result: null, error: message, isUsageError: error instanceof UsageError };
  }
}

/**
 * Creates an executor with up to `count` threads. If `signal` is aborted, running checks return partial
 * results, and no further job is started.
 */
export const createThreadPoolExecutor =
  (count: number): JobExecutor =>
  async (jobs, onOutcome, signal) => {
    const pool = new WorkerPool(Math.min(count, jobs.length));
    const waiting = jobs.values();
    const drainJobs = async (): Promise<void> => {
      for (const job of waiting) {
        if (signal.aborted) return;
        onOutcome(job, await runSweepJob(pool, job, signal));
      }
    };
    await Promise.all(Array.from({ length: pool.size }, drainJobs)).finally(() => pool.close());
  };
