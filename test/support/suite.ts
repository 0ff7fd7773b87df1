/** Lets the suite set the size of a test. */

import { inject, test, type TestFunction } from "vitest";

declare module "vitest" {
  interface ProvidedContext {
    suite: "fast" | "slow" | "integration";
  }
}

/**
 * Selects a sample size, or a list of cases, for the running suite. A `*.test.ts` file that calls
 * this function runs in the slow suite as well as in the fast one.
 */
export function selectBySuite<T>({ fast, slow }: { fast: T; slow: T }): T {
  return inject("suite") === "fast" ? fast : slow;
}

/** Defines a test that only the slow suite runs. Its file then runs in both suites too. */
export function slowTest(title: string, run: TestFunction): void {
  if (inject("suite") !== "fast") test(title, run);
}
