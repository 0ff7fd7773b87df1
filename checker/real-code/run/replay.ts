/** Repeats schedules, and compares what two runs have shown. */

import type { ClusterSlot } from "#checker/real-code/protocol/pool.ts";
import type { Matching } from "./network.ts";
import { recover } from "./liveness-check.ts";
import { Run, type RunOptions } from "./run.ts";
import type { Schedule } from "./schedule.ts";

/** @throws LimitReachedError, or UsageError if an answer is wrong. */
export async function replaySchedule(
  lane: ClusterSlot,
  { setup, steps, recovery }: Schedule,
  options: RunOptions,
  matching: Matching,
): Promise<Run> {
  const run = new Run(lane, setup, options);
  await run.execute(async () => {
    for (const step of steps) await run.take(step, matching);
    if (recovery !== undefined) await recover(run, recovery);
  });
  return run;
}
