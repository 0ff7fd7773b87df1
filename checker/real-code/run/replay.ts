/** Executes a schedule again, for example to confirm a failure, to shrink it, or to test a fix. */

import type { ClusterSlot } from "#checker/real-code/protocol/pool.ts";
import type { Matching } from "./network.ts";
import { recover } from "./liveness-check.ts";
import { Run, type RunOptions } from "./run.ts";
import type { Schedule } from "./schedule.ts";

/** @throws LimitReachedError, or UsageError if a response is invalid. */
export async function replaySchedule(
  slot: ClusterSlot,
  { setup, steps, recovery }: Schedule,
  options: RunOptions,
  matching: Matching,
): Promise<Run> {
  const run = new Run(slot, setup, options);
  await run.execute(async () => {
    for (const step of steps) await run.take(step, matching);
    if (recovery !== undefined) await recover(run, recovery);
  });
  return run;
}
