/**
 * The executor that runs tasks on the caller's own thread. A script needs it when it passes a
 * module or a property as an object, because functions cannot be sent to another thread.
 */

import type { Property } from "#checker/core/properties/properties.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import { reportUnfinishedTask, type Executor } from "#checker/model-check/check/task.ts";
import { afterLimit } from "#checker/verdict/decide-verdict.ts";
import {
  computeDeadlineMs,
  startLimits,
  type StopConditions,
} from "#checker/core/default-limits.ts";
import { Turns } from "./turns.ts";

/** Returns an executor that runs one task at a time. */
export function createLocalExecutor(
  stop: StopConditions = {},
  customProperties: readonly Property[] = [],
): Executor {
  const turns = new Turns(1, stop.deadlineMs);
  return async (task, cancellation) => {
    const turn = await turns.take();
    try {
      const limits = startLimits({}).with({
        deadlineMs: computeDeadlineMs(task, stop),
        isInterrupted: () => cancellation.aborted || stop.signal?.aborted === true,
        awaitTurn: () => turn.passIfOver(),
      });
      const limit = limits.findStopReason();
      if (limit !== null) return reportUnfinishedTask(task, afterLimit(limit));
      return await runTask(task, { limits, customProperties });
    } finally {
      void turn.end();
    }
  };
}
