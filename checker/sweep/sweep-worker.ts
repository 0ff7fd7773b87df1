/** The entry point of a worker thread that runs jobs and reports their progress. */

import { parentPort, workerData } from "node:worker_threads";

import { noSearchLimits } from "../explore/explore.ts";
import { formatProgress, createSilentContext } from "../check/search-context.ts";
import { runJob } from "./jobs.ts";
import type { Job } from "./jobs.ts";
import type { ThreadData } from "./threads.ts";

const { interrupted, ...options } = workerData as ThreadData;
const note = (text: string): void => parentPort?.postMessage(text);
const run = {
  ...createSilentContext(noSearchLimits),
  progress: {
    note,
    say: () => undefined,
    done: () => undefined,
    show: (label: string, now: Parameters<typeof formatProgress>[0]) =>
      note(`${label}: ${formatProgress(now)}`),
  },
  isInterrupted: () => Atomics.load(interrupted, 0) === 1,
};

parentPort?.on("message", (job: Job) => {
  void runJob(job, run, options).then((answer) => parentPort?.postMessage(answer));
});
