/** Provides the seed for randomized tests. */

import type { TestContext } from "vitest";

/** It is fixed by default, so that results are reproducible. Set QUORATE_SEED to try other cases. */
export const testSeed = Number(process.env["QUORATE_SEED"] ?? 1);

/** Returns the seed, and prints it if the test fails. */
export function getTestSeed(context: TestContext): number {
  void context.annotate(`seed ${testSeed}`);
  return testSeed;
}

/** Returns fast-check's run options, with the seed of {@link getTestSeed}. */
export const createSeededFastCheckOptions = (context: TestContext, numRuns: number) => ({
  seed: getTestSeed(context),
  numRuns,
});
