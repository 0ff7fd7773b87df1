/** Lets the suite set the size of a test. */

import { inject } from "vitest";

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
