/** Shared by simulation.test.ts and simulation.slow.test.ts. */

import assert from "node:assert/strict";

import { range } from "es-toolkit";

import type { Estimate } from "#checker/reports/check.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";

/** Allows twice the 95 % interval, which a correct estimate exceeds for one seed in a thousand. */
export function assertCovers(
  estimate: Estimate | null | undefined,
  expected: number,
  slack = 1e-9,
): void {
  const { value, low, high } = estimate ?? assert.fail("there is no estimate");
  const isCovered = 2 * low - value - slack <= expected && expected <= 2 * high - value + slack;
  assert.ok(isCovered, `${JSON.stringify(estimate)} does not cover ${expected}`);
}

/** Returns a cluster whose last member is down, and whose others have just lost it as leader. */
export const createLeaderless = (members: number, tickMs: number): ScenarioFile => ({
  format: "quorate-scenario",
  version: 2,
  name: "leaderless",
  extends: "rejoin",
  tickMs,
  electionTick: 10,
  cluster: range(members).map((i) => ({
    name: `m${i}`,
    term: 7,
    log: [{ term: 7, last: 20 }],
    commit: 20,
    ...(i === members - 1 && { condition: "down" }),
  })),
});
