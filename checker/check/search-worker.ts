/** The entry point of a worker thread that runs one search for search-pool.ts. */

import { parentPort, workerData } from "node:worker_threads";

import { UsageError } from "../usage-error.ts";
import { runPlannedSearch } from "./evaluate.ts";
import { formatSearchProgress, resolveSearchLimits } from "./search-context.ts";
import { createSilentSearchContext, startSearchClock } from "../explore/search-context.ts";
import type { SearchWorkerMessage, SearchWorkerInput } from "./search-pool.ts";
import { resolveProperties } from "./user-files.ts";

const { setup, propertyNames, maxStates, deadlineMs, interrupted } =
  workerData as SearchWorkerInput;
const post = (message: SearchWorkerMessage): void => parentPort?.postMessage(message);

const context = startSearchClock({
  ...createSilentSearchContext(
    resolveSearchLimits({ maxStates, maxSeconds: (deadlineMs - Date.now()) / 1000 }),
  ),
  progress: {
    show: (label, progress) =>
      post({ kind: "progress", text: `${label}: ${formatSearchProgress(progress)}` }),
    note: (text) => post({ kind: "progress", text }),
    print: (text) => post({ kind: "notice", text }),
    done: () => undefined,
  },
  isInterrupted: () => Atomics.load(interrupted, 0) === 1,
  onViolation: (property, depth) => post({ kind: "violation", property, depth }),
});

try {
  post({
    kind: "done",
    outcome: await runPlannedSearch(setup, resolveProperties(propertyNames), context),
  });
} catch (error) {
  if (!(error instanceof UsageError)) throw error;
  post({ kind: "usageError", text: error.message });
}
