import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { check, odds } from "../../checker/api.ts";
import { createCluster, resolveSetup } from "../../checker/check/setup.ts";
import { returning } from "../integration/hashicorp-raft/scenario.ts";

const worst = async (property: string, termsAhead: number): Promise<unknown> => {
  const start = { variant: "hashicorp-raft-1.3", scenario: returning(termsAhead), electionTick: 3 };
  const asked = { ...start, delay: "sync" as const };
  const {
    results: [result],
  } = await check(asked, { properties: [property] });
  return result?.worst;
};

test("a member that returns to hashicorp/raft deposes two leaders at most, however far ahead it is", async () => {
  assert.deepEqual([await worst("StepDowns", 2), await worst("StepDowns", 12)], [2, 2]);
});

test("with hashicorp/raft such a return takes two election timeouts on average", () => {
  const electionTick = 5;
  const { meanTicks, neverStableProbability, truncatedProbability } = odds({
    variant: "hashicorp-raft-1.3",
    scenario: returning(12),
    electionTick,
  });
  assert.deepEqual([neverStableProbability, truncatedProbability], [0, 0]);
  // 150 clusters of the real library took 2.2 on average, and 3.6 at most.
  assert.ok(
    meanTicks !== null && meanTicks > 2 * electionTick && meanTicks < 2.3 * electionTick,
    `${meanTicks} ticks`,
  );
});

const autopilot = fileURLToPath(
  new URL("../integration/hashicorp-raft/autopilot.json", import.meta.url),
);

test("a member that autopilot adds again may depose three leaders", async () => {
  const asked = { variant: "hashicorp-raft-1.3", scenario: autopilot };
  const { results } = await check(asked, { properties: ["StepDowns:2"] });
  assert.equal(results[0]?.verdict, "violated");
});

test("a scenario's leader does not track a member that its log has removed", () => {
  const [{ parts }] = createCluster(
    resolveSetup("hashicorp-raft-1.3", { scenario: autopilot }),
  ).initial;
  assert.deepEqual(
    parts[1]?.node.progress.map(({ id }) => id),
    [1, 2],
  );
});
