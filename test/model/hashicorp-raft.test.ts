/** Tests the model of hashicorp/raft, mainly when a member rejoins with a higher term. */
import assert from "node:assert/strict";
import test from "node:test";
import { fileURLToPath } from "node:url";

import { check, odds } from "../../checker/api.ts";
import { createTransitionSystemForSetup, buildModelSetup } from "../../checker/check/setup.ts";
import { createHigherTermRejoinScenario } from "../integration/hashicorp-raft/scenario.ts";
import { slowTest } from "../support/suite.ts";

async function checkRejoin(variant: string, termsAhead: number, property: string) {
  const config = { variant, scenario: createHigherTermRejoinScenario(termsAhead), electionTick: 3 };
  return (await check(config, { properties: [property] })).results[0]!;
}

test("a rejoining member can depose three leaders, because candidates ignore the term in a late vote rejection", async () => {
  const { verdict, worst, reason } = await checkRejoin("hashicorp-raft-1.3", 12, "StepDowns");
  assert.deepEqual([verdict, worst, reason], ["unknown", undefined, "at least 3 step-downs"]);
});

slowTest("reports unknown for upper bounds on hashicorp/raft", async () => {
  for (const property of ["StepDowns:9", "TimeToStableLeader:99"]) {
    const { verdict, notes } = await checkRejoin("hashicorp-raft-1.3", 1, property);
    assert.equal(verdict, "unknown");
    assert.match(notes?.join() ?? "", /cannot verify properties or upper bounds/);
  }
});

slowTest(
  "with PreVote, a rejoining member deposes one leader for each term that it is ahead",
  async () => {
    for (const termsAhead of [2, 4]) {
      const { reason } = await checkRejoin("hashicorp-raft-1.7", termsAhead, "StepDowns");
      assert.equal(reason, `at least ${termsAhead} step-downs`);
    }
  },
);

test("recovery from a rejoin takes about two election timeouts on average", () => {
  const electionTick = 5;
  const { meanTicks, neverStableProbability, truncatedProbability } = odds({
    variant: "hashicorp-raft-1.3",
    scenario: createHigherTermRejoinScenario(12),
    electionTick,
  });
  assert.deepEqual([neverStableProbability, truncatedProbability], [0, 0]);
  // In 150 runs of the real library, the mean was 2.2 election timeouts and the maximum was 3.6.
  assert.ok(
    meanTicks !== null && meanTicks > 2 * electionTick && meanTicks < 2.3 * electionTick,
    `${meanTicks} ticks`,
  );
});

const autopilot = fileURLToPath(
  new URL("../integration/hashicorp-raft/autopilot.json", import.meta.url),
);

test("a member that autopilot removes and adds back may depose three leaders", async () => {
  const config = { variant: "hashicorp-raft-1.3", scenario: autopilot };
  const { results } = await check(config, { properties: ["StepDowns:2"] });
  assert.equal(results[0]?.verdict, "violated");
});

test("the initial leader does not track the progress of a member that was removed by an entry in its log", () => {
  const [{ localStates }] = createTransitionSystemForSetup(
    buildModelSetup("hashicorp-raft-1.3", { scenario: autopilot }),
  ).initial;
  assert.deepEqual(
    localStates[1]?.node.progress.map(({ id }) => id),
    [1, 2],
  );
});
