/** The entry point of a worker thread, which calls `check` for each job of worker-pool.ts. */

import { parentPort, workerData } from "node:worker_threads";

import { check } from "../check.ts";
import { startBudget } from "../limits.ts";
import type { ProgressReporter } from "../../explore/progress-reporter.ts";
import { UsageError } from "../../usage-error.ts";
import { restoreQuestions } from "./job.ts";
import type { CheckJob } from "./job.ts";
import type { JobWorkerData, JobWorkerMessage } from "./worker-pool.ts";

const { interrupted, memoryFraction } = workerData as JobWorkerData;
const post = (message: JobWorkerMessage): void => parentPort?.postMessage(message);

const progress: ProgressReporter = {
  note: (text) => post({ kind: "note", text }),
  print: (text) => post({ kind: "print", text }),
  done: () => undefined,
};

async function runJob(job: CheckJob): Promise<void> {
  const budget = startBudget(job.limits, memoryFraction).with({
    progress,
    isInterrupted: () => Atomics.load(interrupted, 0) === 1,
  });
  try {
    post({ kind: "done", result: await check(restoreQuestions(job), budget) });
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    post({ kind: "usageError", text: error.message });
  }
}

parentPort?.on("message", (job: CheckJob) => void runJob(job));
