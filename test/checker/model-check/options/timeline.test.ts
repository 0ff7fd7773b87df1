/** Tests how the zones, round trips and faults of a scenario file are read. */

import { expect, test } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { readTimelineCases } from "#checker/model-check/options/timeline/read-timeline.ts";
import { planFor } from "#test/support/plan.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";

const zones = { a: ["a1", "a2"], b: ["b1", "b2"], c: ["c1"] };
const crash = [{ crash: "leader" }];

const read = (fields: object) => readTimelineCases({ scenario: fields as ScenarioFile });

test("the most specific round trip applies, whatever the order of the keys", () => {
  const entries = Object.entries({ "a1--c1": "90ms", c: "70ms", "b--c": "50ms", "a--b": "30ms" });
  for (const ordered of [entries, entries.toReversed()])
    expect(
      read({ zones, roundTrips: Object.fromEntries(ordered) })[0]!.timeline.roundTripsMs,
    ).toEqual([
      [0, 1, 30, 30, 90],
      [1, 0, 30, 30, 70],
      [30, 30, 0, 1, 50],
      [30, 30, 1, 0, 50],
      [90, 70, 50, 50, 0],
    ]);
});

test("zones can group the members of a built-in scenario", () => {
  const builtIn = { a: ["sn-2", "mn-3"], b: ["mn-0", "mn-1"], c: ["sn-4"] };
  const { timeline } = read({ extends: "leader-down", members: 5, zones: builtIn })[0]!;
  expect(timeline.zones).toEqual([[3, 4], [1, 2], [5]]);
  expect(timeline.firstLeaders).toBeUndefined();
});

test("each combination of listed values is a case", () => {
  const timeline = [
    { crash: "c1", for: "1s" },
    { pause: "leader", for: ["1s", "2s"] },
  ];
  const cases = read({ zones, leader: ["a", "c1"], timeline });
  expect(cases.map(({ choices }) => Object.values(choices).join())).toEqual([
    "a,1s",
    "a,2s",
    "c1,1s",
    "c1,2s",
  ]);
  expect(cases[3]).toMatchObject({
    choices: { leader: "c1", "timeline[1].for": "2s" },
    timeline: { firstLeaders: [5], faults: [{ forMs: 1000 }, { forMs: 2000 }] },
  });
});

const elevenTimes = Array.from({ length: 11 }, (_, i) => `${i + 1}s`);

test.for<[string, object, CheckRequestOptions?]>([
  ["exactly one of the fields", { timeline: [{ crash: "leader", pause: "leader" }] }],
  ["exactly one of the fields", { timeline: [{ for: "1s" }] }],
  ['unknown field "loss"', { timeline: [{ slow: "leader", roundTrip: "1s", loss: "10%" }] }],
  ['did you mean "roundTrips"', { latency: {} }],
  ["timeline[0].for: expected a duration", { timeline: [{ crash: "leader", for: 5 }] }],
  ["expected a duration above 0", { timeline: [{ crash: "leader", for: "0s" }] }],
  ["within 60 minutes", { timeline: [{ crash: "leader", for: "61m" }] }],
  ['"for" has no effect', { timeline: [{ transfer: "follower", for: "1s" }] }],
  ["should become the leader", { timeline: [{ transfer: "leader" }] }],
  ['"roundTrip" has no effect', { timeline: [{ pause: "leader", roundTrip: "1s" }] }],
  ['"slow" requires "roundTrip"', { timeline: [{ slow: "leader" }] }],
  ['unknown target "d"', { zones, timeline: [{ partition: "a--d" }] }],
  ["links a member to itself", { zones, timeline: [{ partition: "c--c1" }] }],
  ['requires the field "zones"', { timeline: [{ crash: "leader-zone" }] }],
  [
    "at most 100 combinations",
    { timeline: [{ crash: "leader", at: elevenTimes, for: elevenTimes }] },
  ],
  ["expected one value", { timeline: [{ crash: "leader", for: ["1s", "2s"] }] }],
  ["no entry covers the link a1--b1", { zones, roundTrips: { c: "70ms" } }],
  ["give different times", { zones, roundTrips: { a: "30ms", c: "70ms", b: "30ms" } }],
  ['"c--c" has no effect', { zones, roundTrips: { "*": "1ms", "c--c": "2ms" } }],
  ["covers both directions", { zones, roundTrips: { "a->b": "30ms" } }],
  ["with two hyphens", { zones, roundTrips: { "a-b": "30ms" } }],
  ['"a1" is listed twice', { zones: { a: ["a1"], b: ["a1", "b1"] } }],
  ["both a zone and a member", { zones: { a: ["a", "a2"] } }],
  ["special meaning", { zones: { a: ["leader", "a2"] } }],
  ["expected 2 to 7 members", { zones: { a: ["a1"] } }],
  ["sn-2 is in no zone", { extends: "leader-down", zones: { a: ["mn-0", "mn-1"] } }],
  ["expected 3 members", { zones }, { members: 3 }],
  ['"leader" cannot be combined', { extends: "leader-down", leader: "mn-0" }],
  ['"budgets" is for an exhaustive search', { timeline: crash, budgets: { crashes: 1 } }],
  ['"writesPerSecond" has no effect', { zones, writesPerSecond: 10 }],
  ["--latency has no effect", { roundTrips: { "*": "1ms" } }, { latency: 5 }],
  ["--crashes has no effect", { timeline: crash }, { crashes: 1 }],
  ["safety cannot be checked", { timeline: crash }, { properties: ["safety"] }],
  ["cannot change the initial state", { timeline: crash }, { set: ["mn-1.condition=down"] }],
])("an invalid timeline is refused with: %s", ([message, scenario, options]) => {
  expect(() => planFor("etcd-3.6", { ...options, scenario: scenario as ScenarioFile })).toThrow(
    message,
  );
});

test("a command that cannot simulate a timeline refuses it", () => {
  const scenario = { timeline: crash } as unknown as ScenarioFile;
  expect(() => buildModel("etcd-3.6", { scenario })).toThrow('only "quorate check" can simulate');
});
