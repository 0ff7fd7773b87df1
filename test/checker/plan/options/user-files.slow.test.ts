/** The slow cases of user-files.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { parseTrace, replay } from "#checker/api.ts";
import { check } from "#test/support/api.ts";
import { syncRejoin, rejoinCopy } from "./user-files.support.ts";

test("a scenario file that copies the built-in rejoin scenario gives the same state count and results", async () => {
  const options = { properties: ["safety", "TimeToStableLeader", "StepDowns"] };
  const named = await check(syncRejoin, options);
  const { results, explorations, traces } = await check(
    { ...syncRejoin, scenario: rejoinCopy },
    options,
  );
  const verdicts = (found: typeof results): unknown =>
    found.map(({ property, verdict, worst }) => [property, verdict, worst]);
  assert.deepEqual(verdicts(results), verdicts(named.results));
  assert.equal(explorations[0]?.states, named.explorations[0]?.states);
  const trace = traces["TimeToStableLeader"];
  assert.equal(trace?.scenario, "rejoin-copy");
  assert.equal(replay(parseTrace(JSON.stringify(trace))).ok, true);
});
