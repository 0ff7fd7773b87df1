import { expect, test } from "vitest";

import { findClockLag } from "../../../checker/cli/output/clock-lag.ts";
import type { Trace } from "../../../traces/format/documents.ts";

/** Each letter is a tick of that member. "a" leads, and the election timeout is 6 ticks. */
function buildTrace(ticks: string, skew: Trace["network"]["skew"] = "async", up = true): Trace {
  const members = { a: { up, role: "leader" }, b: { up: true, role: "follower" } };
  return {
    network: { skew },
    scenarioSettings: { electionTick: 6 },
    members: [{ name: "a" }, { name: "b" }],
    steps: Array.from(ticks, (member) => ({ member, members, action: { kind: "tick" } })),
  } as unknown as Trace;
}

test("a leader's lag is found although its clock was ahead before", () => {
  expect(findClockLag(buildTrace("aaaaaabbabbb"))).toMatchObject({
    slow: "a",
    fast: "b",
    ticks: 4,
    first: 6,
    last: 11,
  });
});

test.for([
  ["the clocks stay close", buildTrace("abbaabba")],
  ["the model bounds them", buildTrace("bbbb", 1)],
  ["the member is down", buildTrace("bbbb", "async", false)],
] as const)("there is no lag if %s", ([, trace]) => {
  expect(findClockLag(trace)).toBeUndefined();
});
