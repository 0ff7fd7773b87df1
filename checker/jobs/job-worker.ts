/** The entry point of a worker thread, which calls `check` for each job of worker-pool.ts. */

import { parentPort, workerData } from "node:worker_threads";

import { check } from "../check/check.ts";
import { resolveSearchLimits } from "../check/limits.ts";
import { createSilentSearchContext, formatSearchProgress } from "../explore/search-context.ts";
import type { ProgressReporter } from "../explore/search-context.ts";
import { UsageError } from "../usage-error.ts";
import { restoreQuestions } from "./job.ts";
import type { CheckJob } from "./job.ts";
import type { JobWorkerData, JobWorkerMessage } from "./worker-pool.ts";

const { interrupted, memoryFraction } = workerData as JobWorkerData;
const post = (message: JobWorkerMessage): void => parentPort?.postMessage(message);

const progress: ProgressReporter = {
  show: (label, current) =>
    post({ kind: "note", text: `${label}: ${formatSearchProgress(current)}` }),
  note: (text) => post({ kind: "note", text }),
  print: (text) => post({ kind: "print", text }),
  done: () => undefined,
};

async function runJob(job: CheckJob): Promise<void> {
  const limits = resolveSearchLimits(job.limits, job.deadlineMs);
  const context = {
    ...createSilentSearchContext({ ...limits, maxBytes: limits.maxBytes * memoryFraction }),
    progress,
    isInterrupted: () => Atomics.load(interrupted, 0) === 1,
  };
  try {
    post({ kind: "done", result: await check(restoreQuestions(job), context) });
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    post({ kind: "usageError", text: error.message });
  }
}

parentPort?.on("message", (job: CheckJob) => void runJob(job));
