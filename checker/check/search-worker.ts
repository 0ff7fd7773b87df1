/** The entry point of a worker thread that runs one search for search-pool.ts. */

import { parentPort, workerData } from "node:worker_threads";

import { UsageError } from "../usage-error.ts";
import { runPlannedSearch } from "./evaluate.ts";
import {
  createSilentContext,
  formatProgress,
  resolveLimits,
  startSearchClock,
} from "./search-context.ts";
import type { SearchMessage, SearchTask } from "./search-pool.ts";
import { resolveProperties } from "./user-files.ts";

const { setup, propertyNames, maxStates, deadlineMs, interrupted } = workerData as SearchTask;
const post = (message: SearchMessage): void => parentPort?.postMessage(message);

const context = startSearchClock({
  ...createSilentContext(
    resolveLimits({ maxStates, maxSeconds: (deadlineMs - Date.now()) / 1000 }),
  ),
  progress: {
    show: (label, progress) =>
      post({ kind: "progress", text: `${label}: ${formatProgress(progress)}` }),
    note: (text) => post({ kind: "progress", text }),
    say: (text) => post({ kind: "notice", text }),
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
