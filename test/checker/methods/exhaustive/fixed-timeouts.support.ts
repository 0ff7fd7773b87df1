/** Shared by fixed-timeouts.test.ts and fixed-timeouts.slow.test.ts. */

import assert from "node:assert/strict";

import { replay, type ModelConfig } from "#checker/api.ts";
import { check } from "#test/support/api.ts";

export async function assertReplayableLasso(
  config: ModelConfig,
  method = "fixed-timeouts",
): Promise<void> {
  const { results, traces } = await check(config, { properties: ["EventuallyStableLeader"] });
  assert.deepEqual([results[0]!.verdict, results[0]!.method], ["violated", method]);
  const trace = traces["EventuallyStableLeader"]!;
  assert.equal(trace.claim.kind, "lasso");
  assert.equal(replay(trace).ok, true);
}
