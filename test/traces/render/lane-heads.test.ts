/** Tests what a page reads from a trace: timers, the sides of a partition, and the cycle. */

import { expect, test } from "vitest";

import type { PartialMemberState } from "#traces/format/election-events.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { findSides } from "#traces/render/partition.ts";
import { readTimers } from "#traces/render/timers.ts";
import { incidentTrace } from "#test/checker/model-check/playground/traces.ts";
import type { Trace } from "#traces/format/documents.ts";

/** Reads the timers of the follower mn-0 in a changed start of the incident. */
function readStart(fields: object, settings: Partial<Trace> = {}) {
  const trace = structuredClone({ ...incidentTrace, ...settings, steps: [] });
  const timer = { electionElapsed: 2, timeout: 6, timeoutOpen: true };
  Object.assign(trace.initial.members["mn-0"]!, timer, fields);
  return readTimers(buildTraceTimeline(trace), -1, "mn-0");
}

test("a timeout is a range until it is drawn, and a module can widen it", () => {
  expect(readStart({})).toStrictEqual({
    elapsed: 2,
    timeout: { min: 6, max: 9 },
    lease: 3,
    longest: 9,
  });
  expect(readStart({ timeoutOpen: false })!.timeout).toStrictEqual({ min: 6, max: 6 });
  expect(readStart({ maxTimeout: 30 })!.timeout).toStrictEqual({ min: 6, max: 30 });
});

test("a member's own settings decide its range and its lease", () => {
  const memberOverrides = { "mn-0": { electionTick: 6, checkQuorum: false } };
  const scenarioSettings = { ...incidentTrace.scenarioSettings, memberOverrides };
  const { timeout, lease } = readStart({}, { scenarioSettings })!;
  expect([timeout, lease]).toStrictEqual([{ min: 6, max: 11 }, null]);
});

test("no timer is shown that cannot expire, or whose ticks were not counted", () => {
  expect(readStart({ role: "leader" })).toBeNull();
  expect(readStart({ up: false })).toBeNull();
  expect(readStart({}, { network: { ...incidentTrace.network, timers: "free" } })).toBeNull();
  const readWith = (voters: string[], learners: string[]) =>
    readStart({
      applied: 1,
      log: { base: { term: 1, last: 1, membership: { voters, learners } }, runs: [] },
    })!.timeout;
  expect(readWith(["sn-2"], ["mn-0"])).toBeNull();
  expect(readWith(["sn-2", "mn-0"], [])).not.toBe(null);
});

test("each campaign of the incident starts within the range shown, and each lease is seen", () => {
  const timeline = buildTraceTimeline(incidentTrace);
  const listTimersBefore = (wanted: string) =>
    timeline.steps
      .filter(({ events }) => events.some(({ kind }) => kind === wanted))
      .map(({ index, member }) => readTimers(timeline, index - 1, member)!);
  expect(
    listTimersBefore("campaign").map(({ elapsed, timeout }) => timeout!.min - elapsed),
  ).toStrictEqual(Array(9).fill(1));
  expect(listTimersBefore("ignoredInLease").map(({ lease }) => lease! > 0)).toStrictEqual(
    Array(6).fill(true),
  );
});

const cutFrom = (names: string, oneWay = false) => ({
  broken: [...names].map((to) => ({ to, oneWay })),
});

test.for<[PartialMemberState, string, number]>([
  [{}, "abc", 0],
  [{ isolated: true }, "b|ac", 0],
  [cutFrom("ac"), "b|ac", 0],
  [cutFrom("a"), "abc", 1],
  [cutFrom("ac", true), "abc", 2],
])("if b has %j, the sides are %s, with %i other broken links", ([b, expected, count]) => {
  const { sides, links } = findSides(new Map(Object.entries({ a: {}, b, c: {} })));
  expect([sides.map((side) => side.join("")).join("|"), links.length]).toStrictEqual([
    expected,
    count,
  ]);
});
