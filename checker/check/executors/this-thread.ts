/** Answers tasks on the caller's thread. A script needs that for a module or a property that is no file. */

import { setImmediate } from "node:timers/promises";

import type { Property } from "#checker/core/properties/properties.ts";
import { runTask } from "#checker/check/run-task.ts";
import { leaveOpen, type Executor } from "#checker/check/task.ts";
import { afterLimit } from "#checker/check/decide-verdict.ts";
import { computeDeadlineMs, startLimits, type StopConditions } from "./default-limits.ts";

/** Returns an executor that answers one task after the other. */
export function createLocalExecutor(
  stop: StopConditions = {},
  customProperties: readonly Property[] = [],
): Executor {
  let previous: Promise<unknown> = Promise.resolve();
  return (task, cancellation) => {
    const answer = previous.then(async () => {
      // The check first gets a chance to cancel this task.
      await setImmediate();
      const limits = startLimits({}).with({
        deadlineMs: computeDeadlineMs(task, stop),
        isInterrupted: () => cancellation.aborted || stop.signal?.aborted === true,
      });
      const limit = limits.findStopReason();
      if (limit !== null) return leaveOpen(task, afterLimit(limit));
      return await runTask(task, { limits, customProperties });
    });
    previous = answer;
    return answer;
  };
}
