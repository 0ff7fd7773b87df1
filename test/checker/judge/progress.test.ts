/** Tests that slow progress and the bounds of a model are not taken for violations. */

import { join } from "node:path";

import { expect, test } from "vitest";

import { verifyTrace } from "../../../checker/replay/verify.ts";
import { check } from "../../support/api.ts";

const findCase = (name: string): string => join(import.meta.dirname, "cases", name);

async function checkCase(variant: string, scenario: string, ...properties: string[]) {
  const found = await check({ variant, scenario: findCase(scenario) }, { properties });
  for (const trace of Object.values(found.traces)) expect(verifyTrace(trace).ok).toBe(true);
  return found;
}

test("a member that catches up with a distant term causes no livelock", async () => {
  const { results } = await checkCase("etcd-3.4", "terms-behind.json", "ElectionRounds");
  expect(results).toMatchObject([{ verdict: "holds", worst: 10 }]);
});

test("the others go on once an isolated member may not campaign again", async () => {
  for (const [scenario, property] of [
    ["cut-off-limited.json", "StableLeaderReachable"],
    ["never-heals.json", "EventuallyStableLeader"],
  ] as const) {
    const { results } = await checkCase("etcd-3.4", scenario, property);
    expect(results[0]).toMatchObject({ verdict: "holds" });
  }
});
