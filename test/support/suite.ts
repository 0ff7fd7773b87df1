/**
 * Lets a test file have both fast and slow cases. A test file that imports this module runs in both
 * the fast and the slow suite.
 */

import test from "node:test";
import type { TestContext } from "node:test";

/**
 * Whether this is a run of the slow suite (`npm run test:slow`), in which tests use larger inputs
 * and more samples.
 */
export const isSlowSuite = process.env["QUORATE_SUITE"] === "slow";

/** Declares a test that belongs to the slow suite only. */
export function slowTest(
  title: string,
  body: (context: TestContext) => void | Promise<void>,
): void {
  if (isSlowSuite) test(title, body);
}

/** Declares a test that belongs to the fast suite only, so that the slow suite does not repeat it. */
export function fastTest(
  title: string,
  body: (context: TestContext) => void | Promise<void>,
): void {
  if (!isSlowSuite) test(title, body);
}
