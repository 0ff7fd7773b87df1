/** Provides the seed for randomized tests. */

import type { TestContext } from "vitest";

/**
 * Returns fast-check's run options and prints the seed. The seed is fixed by default, so that
 * results are reproducible. Set QUORATE_SEED to try other cases.
 */
export function createSeededFastCheckOptions(
  context: TestContext,
  numRuns: number,
): { seed: number; numRuns: number } {
  const seed = Number(process.env["QUORATE_SEED"] ?? 1);
  void context.annotate(`seed ${seed}`);
  return { seed, numRuns };
}
