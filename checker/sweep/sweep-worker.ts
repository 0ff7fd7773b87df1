/** The entry point of a worker thread that runs the jobs of a sweep and reports their progress. */

import { parentPort, workerData } from "node:worker_threads";

import { noSearchLimits } from "../explore/explore.ts";
import { formatSearchProgress } from "../check/search-context.ts";
import { createSilentSearchContext } from "../explore/search-context.ts";
import { runModelAnalysisJob } from "./jobs.ts";
import type { ModelAnalysisJob } from "./jobs.ts";
import type { JobThreadData } from "./threads.ts";

const { interrupted, ...options } = workerData as JobThreadData;
const note = (text: string): void => parentPort?.postMessage(text);
const context = {
  ...createSilentSearchContext(noSearchLimits),
  progress: {
    note,
    print: () => undefined,
    done: () => undefined,
    show: (label: string, progress: Parameters<typeof formatSearchProgress>[0]) =>
      note(`${label}: ${formatSearchProgress(progress)}`),
  },
  isInterrupted: () => Atomics.load(interrupted, 0) === 1,
};

parentPort?.on("message", (job: ModelAnalysisJob) => {
  void runModelAnalysisJob(job, context, options).then((result) => parentPort?.postMessage(result));
});
