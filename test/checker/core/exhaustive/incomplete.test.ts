import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { checkCore } from "#test/support/core.ts";

test("reports progress properties as unknown when an incomplete search finds no violation", async () => {
  const properties = [
    "EventuallyStableLeader",
    "StableLeaderReachable",
    "EventuallyFollowed",
    "EventuallyCaughtUp",
    "ElectionRounds",
    "StepDowns",
    "TimeToStableLeader",
    "TimeToStableLeader:99",
  ];
  const { findings } = await checkCore({ variant: "etcd-3.5", scenario: "rejoin" }, properties, {
    limits: new Limits({ maxStates: 20 }),
  });
  expect(findings).toHaveLength(properties.length);
  for (const { property, verdict, worstCase } of findings) {
    expect(verdict, property.name).toBe("undecided");
    expect(worstCase?.bound, property.name).toBeOneOf(["atLeast", undefined]);
  }
});
