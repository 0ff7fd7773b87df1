/** Provides the seed for randomized tests. */

import type { TestContext } from "vitest";

/**
 * Returns the seed of a test, and prints it. The seed is fixed by default, so that results are
 * reproducible. Set QUORATE_SEED to try other cases.
 */
export function getTestSeed(context: TestContext): number {
  const seed = Number(process.env["QUORATE_SEED"] ?? 1);
  void context.annotate(`seed ${seed}`);
  return seed;
}

/** Returns fast-check's run options, with the seed of {@link getTestSeed}. */
export const createSeededFastCheckOptions = (context: TestContext, numRuns: number) => ({
  seed: getTestSeed(context),
  numRuns,
});
