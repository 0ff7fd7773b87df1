/** Runs the simulator on samples whose size a test chooses. */

import { Limits } from "#checker/core/explore/limits.ts";
import { Random } from "#checker/core/random.ts";
import { simulateBatch } from "#checker/model-check/methods/simulation/recovery-time.ts";
import { Simulator, type LatencyRange } from "#checker/model-check/methods/simulation/simulator.ts";
import { summarizeBatches } from "#checker/model-check/methods/simulation/statistics.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";

interface SampleOptions {
  /** The number of runs before splitting. They are divided into ten batches. */
  readonly runs: number;
  readonly latency?: LatencyRange;
  readonly atLeastMs?: number;
  readonly seed?: number;
}

/** Estimates the recovery time. By default, messages take no time. */
export async function simulateRecovery(
  setup: ModelSetup,
  { runs, latency = [0, 0], atLeastMs = 0, seed = 1 }: SampleOptions,
): Promise<ReturnType<typeof summarizeBatches>> {
  const simulator = new Simulator(setup, latency, new Random(seed).drawFraction);
  const batches = [];
  while (batches.length < 10)
    batches.push(await simulateBatch(simulator, runs / 10, atLeastMs, new Limits()));
  return summarizeBatches(batches, simulator.tickMs, [atLeastMs]);
}
