import { expect, test } from "vitest";

import { check } from "#test/support/api.ts";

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
  const { results } = await check(
    { variant: "etcd-3.5", scenario: "rejoin" },
    { properties, maxStates: 20 },
  );
  expect(results).toHaveLength(properties.length);
  for (const { property, verdict, worst } of results)
    expect([verdict, worst], property).toStrictEqual(["unknown", undefined]);
});
