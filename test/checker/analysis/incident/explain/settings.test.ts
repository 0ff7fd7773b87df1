/** Tests which of the members' settings are blamed, and which the model takes over. */

import { expect, test, vi } from "vitest";

import { analyzeLogs } from "#checker/analysis/incident/explain/analysis.ts";
import { prepareLogs } from "#checker/analysis/incident/explain/logs.ts";
import { listModels } from "#checker/analysis/incident/explain/models.ts";
import {
  findDifferences,
  resolveSettings,
  type Settings,
} from "#checker/analysis/incident/explain/settings.ts";
import { describeSettingDifference } from "#checker/analysis/incident/wording/cause.ts";
import {
  bootstrap,
  depose,
  start,
  stop,
  writeLogs,
} from "#test/checker/analysis/incident/script.ts";
import {
  disrupt,
  findLastOutage,
  parseTimeline,
  timeOut,
} from "#test/checker/analysis/incident/timeline.ts";
import * as loggedTimers from "#checker/analysis/logs/history/timers.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

function createSettings(ofA: object, ofC: object, ofB: object = { electionMs: null }): Settings {
  const defaults = { electionMs: 1000, heartbeatMs: 100, preVote: null, tickAdvance: null };
  const processes = Object.entries({ a: ofA, b: ofB, c: ofC }).map(([name, own]) => ({
    id: name,
    name,
    raft: [],
    server: [],
    settings: { ...defaults, ...own },
  }));
  const timers = { source: "logs", tickMs: 100, electionTick: 10 };
  return { processes, timers, version: "3.4.23", isVersionStated: true } as unknown as Settings;
}

const refusedOnce = `${timeOut}; 5001 a refused c lease`;
const refusedTwice = `${refusedOnce}; 5002 a refused c lease`;

test.for<[string, string, object, object, RegExp]>([
  ["twice the timeout", disrupt, { electionMs: 2000 }, {}, /1\.0 s on c, but 2\.0 s on a\.$/],
  ["less than twice", disrupt, { electionMs: 1999 }, {}, /^$/],
  ["a slower disruptor", disrupt, {}, { electionMs: 2000 }, /^$/],
  ["an unstated timeout", disrupt, {}, { electionMs: null }, /^$/],
  ["one refusal", refusedOnce, { electionMs: 2000 }, {}, /^$/],
  ["two refusals", refusedTwice, { electionMs: 2000 }, {}, /unequal/],
  [
    "heartbeats too rare",
    disrupt,
    { electionMs: 5000, heartbeatMs: 1000 },
    {},
    /only every 1\.0 s/,
  ],
  ["heartbeats just in time", disrupt, { electionMs: 5000, heartbeatMs: 999 }, {}, /on a\.$/],
  [
    "the disruptor lacks PreVote",
    disrupt,
    { preVote: true },
    { preVote: false },
    /on a, but not on c/,
  ],
  ["another lacks it", disrupt, { preVote: false }, { preVote: true }, /^$/],
  ["none is known to have it", disrupt, {}, { preVote: false }, /^$/],
  ["none is known to lack it", disrupt, { preVote: true }, {}, /^$/],
  ["no disruption", timeOut, { preVote: true }, { preVote: false }, /^$/],
  [
    "refusals of two members",
    `${refusedOnce}; 5002 a refused b lease`,
    { electionMs: 2000 },
    {},
    /^$/,
  ],
  [
    "refusals of the slower member too",
    `${refusedTwice}; 5003 b refused a lease; 5004 b refused a lease`,
    { electionMs: 2000 },
    {},
    /1\.0 s on c, but 2\.0 s on a/,
  ],
])("differences: %s", ([, timeline, ofA, ofC, expected]) => {
  const [outage] = findLastOutage(`${timeline}; 5100 b elected 4`);
  const differences = findDifferences(outage.cause, outage, createSettings(ofA, ofC));
  expect(differences.map((each) => describeSettingDifference(each).text).join()).toMatch(expected);
});

test.for<[string, object, object, object]>([
  ["common PreVote", { preVote: true }, { preVote: true }, {}],
  ["mixed PreVote", { preVote: true }, { preVote: false }, { a: { preVote: true } }],
  ["a tick more", { electionMs: 1100 }, {}, { a: { electionTick: 11 } }],
  ["less than a tick more", { electionMs: 1099 }, {}, {}],
  ["PreVote in only one log", { preVote: true }, {}, {}],
  ["a shorter timeout", { electionMs: 900 }, {}, {}],
])("overrides in the model: %s", ([, ofA, ofC, expected]) => {
  const [{ overrides }] = listModels(createSettings(ofA, ofC));
  expect(Object.fromEntries(overrides!)).toEqual(expected);
});

test.for<[string, object, RegExp | null]>([
  ["the last outage", { outage: 1 }, null],
  ["one beyond it", { outage: 2 }, /contain 1 outage/],
  ["the logged timers", { heartbeatInterval: 100, electionTick: 10 }, null],
  [
    "another heartbeat",
    { heartbeatInterval: 200 },
    /interval of 100 ms and an election timeout of 10 ticks/,
  ],
  ["another timeout", { electionTick: 5 }, /the logs state/],
])("options: %s", async ([, options, expected]) => {
  const history = await readLogs(writeLogs(...bootstrap, [5, "a", stop]));
  const analyze = () => analyzeLogs(history, options);
  if (expected === null) expect(analyze().outage).not.toBeNull();
  else expect(analyze).toThrow(expected);
});

test("mixed PreVote names every member that lacks it", () => {
  const [outage] = findLastOutage(disrupt);
  const settings = createSettings({ preVote: true }, { preVote: false }, { preVote: false });
  expect(findDifferences(outage.cause, outage, settings)).toMatchObject([
    { on: [{ name: "a" }], off: [{ name: "b" }, { name: "c" }] },
  ]);
});

test.for<[string, object, object, object]>([
  ["unstated", {}, {}, { preVote: null, tickAdvance: null }],
  [
    "each in one log",
    { preVote: true },
    { tickAdvance: false },
    { preVote: true, tickAdvance: false },
  ],
  ["mixed", { tickAdvance: true }, { tickAdvance: false }, { preVote: null, tickAdvance: false }],
])("flags of the model: %s", ([, ofA, ofC, expected]) => {
  expect(listModels(createSettings(ofA, ofC))[0].server).toEqual({
    version: "3.4.23",
    ...expected,
  });
});

const guess = { source: "guess", tickMs: 100, electionTick: 10 } as const;

test.for<[string | null, string]>([
  [null, "3.5 3.4 3.6 3.1 3.3 3.7"],
  ["3.1-3.3", "3.1 3.3"],
  ["3.2", "3.1"],
])("the wording of %s is tried with the releases %s", ([version, expected]) => {
  const models = listModels({ processes: [], timers: guess, version, isVersionStated: false });
  expect(models.map(({ server }) => server.version).join(" ")).toBe(expected);
});

test("other timers are tried before other releases, one guess at a time", () => {
  const timers = { ...guess, alternatives: [{ ...guess, tickMs: 200 }] };
  const models = listModels({ processes: [], timers, version: "3.6-3.7", isVersionStated: false });
  expect(models.map((model) => `${model.server.version} ${model.timers.tickMs}`)).toEqual([
    "3.6 100",
    "3.6 200",
    "3.7 100",
  ]);
});

test("no member keeps its own timeout if the tick is a guess", () => {
  const [{ overrides }] = listModels({
    ...createSettings({ electionMs: 2000 }, {}),
    timers: guess,
  });
  expect(overrides).toEqual(new Map());
});

test("each stated version is tried once, and then the oldest with late ticks", async () => {
  const history = await readLogs(writeLogs(...bootstrap, [9, "a", start(2, "3.5.9")]));
  const models = listModels(resolveSettings(Infinity, prepareLogs(history)));
  expect(models.map(({ server, toleranceMs }) => [server.version, toleranceMs])).toEqual([
    ["3.4.23", undefined],
    ["3.5.9", undefined],
    ["3.4.23", 100],
  ]);
});

const tallySince34 = ["$ has received 2 MsgVoteResp votes and 0 vote rejections"];
const inAnyRelease = ["$ became leader at term 2"];

test.for<[string, string[], string[], string | null, boolean]>([
  ["a statement outranks an older wording", tallySince34, start(1, "3.5.9"), "3.5.9", true],
  ["the narrowest range", depose("b", 2, 3), tallySince34, "3.4-3.7", false],
  ["no sign", inAnyRelease, ["$ became leader at term 3"], null, false],
])("version: %s", async ([, ofA, ofB, version, isVersionStated]) => {
  const logs = prepareLogs(await readLogs(writeLogs([0, "a", ofA], [1, "b", ofB])));
  expect(resolveSettings(Infinity, logs)).toMatchObject({ version, isVersionStated });
});

test("the settings are those of the latest process by then, or else of the first", async () => {
  const logs = prepareLogs(
    await readLogs(writeLogs([0, "a", start(1)], [9, "a", start(1, "3.5.9")])),
  );
  const upgradeMs = logs.facts[1]!.timeMs;
  const versions = [0, upgradeMs - 1000, upgradeMs].map((ms) => resolveSettings(ms, logs).version);
  expect(versions).toEqual(["3.4.23", "3.4.23", "3.5.9"]);
});

test("options give the timers that the logs lack", async () => {
  const history = await readLogs(writeLogs([0, "a", inAnyRelease]));
  const { settings } = analyzeLogs(history, { heartbeatInterval: 200, electionTick: 7 });
  expect(settings.timers).toEqual({ source: "options", tickMs: 200, electionTick: 7 });
});

test("only the campaigns that follow a timeout serve to estimate the timers", () => {
  const resolve = vi.spyOn(loggedTimers, "resolveTimers");
  const logs = parseTimeline("1 a campaign 3; 2 a campaign 4 transfer; 3 a campaign 5 wonPreVotes");
  resolveSettings(Infinity, logs);
  expect(resolve.mock.lastCall?.[1]).toEqual([logs.facts[0]]);
});
