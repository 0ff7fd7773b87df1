/**
 * The entry point of a worker thread. It runs the tasks that the pool sends (see threads.ts), and
 * posts back their progress and results.
 */

import { parentPort, workerData } from "node:worker_threads";

import { loadProperties } from "#checker/model-check/options/property-files.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import { silentProgressReporter } from "#checker/core/explore/progress-reporter.ts";
import { startLimits } from "#checker/core/default-limits.ts";
import type { Request, Response } from "./threads.ts";

const port = parentPort!;
const customProperties = loadProperties(workerData as string[]);

async function serve(request: Request): Promise<void> {
  const { id, task, deadlineMs, stopFlag, pauseFlag, activeRequest } = request;
  Atomics.store(activeRequest, 0, id);

  const post = (response: Response) => port.postMessage({ id, ...response });
  const reached = { states: 0 };
  const limits = startLimits({}).with({
    reached,
    deadlineMs,
    isInterrupted: () => Atomics.load(stopFlag, 0) === 1,
    async awaitTurn() {
      await Atomics.waitAsync(pauseFlag, 0, 1).value;
      Atomics.store(activeRequest, 0, id);
    },
    label: `${task.setup.variant.name} ${task.search.where}`,
    progress: {
      ...silentProgressReporter,
      note: (text) => post({ kind: "progress", text, ...reached }),
    },
  });
  const onDecided = (results: Result[]) => post({ kind: "decided", results });
  post({ kind: "done", results: await runTask(task, { limits, customProperties, onDecided }) });
}

port.on("message", (request: Request) => void serve(request));
