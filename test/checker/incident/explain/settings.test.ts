/** Tests which of the members' settings are blamed, and which the model takes over. */

import { expect, test } from "vitest";

import { analyzeLogs } from "#checker/incident/explain/analysis.ts";
import { listModels } from "#checker/incident/explain/models.ts";
import { findDifferences, type Settings } from "#checker/incident/explain/settings.ts";
import { describeDifference } from "#checker/incident/wording/cause.ts";
import { bootstrap, stop, writeLogs } from "#test/checker/incident/script.ts";
import { disrupt, findLastOutage, timeOut } from "#test/checker/incident/timeline.ts";
import { readLogs } from "#traces/logs/parse/read-logs.ts";

function createSettings(ofA: object, ofC: object): Settings {
  const defaults = { electionMs: 1000, heartbeatMs: 100, preVote: null, tickAdvance: null };
  const processes = Object.entries({ a: ofA, c: ofC }).map(([name, own]) => ({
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
])("differences: %s", ([, timeline, ofA, ofC, expected]) => {
  const [outage] = findLastOutage(`${timeline}; 5100 b elected 4`);
  const differences = findDifferences(outage.cause, outage, createSettings(ofA, ofC));
  expect(differences.map((each) => describeDifference(each).text).join()).toMatch(expected);
});

test.for<[string, object, object, object]>([
  ["common PreVote", { preVote: true }, { preVote: true }, {}],
  ["mixed PreVote", { preVote: true }, { preVote: false }, { a: { preVote: true } }],
  ["a tick more", { electionMs: 1100 }, {}, { a: { electionTick: 11 } }],
  ["less than a tick more", { electionMs: 1099 }, {}, {}],
])("overrides in the model: %s", ([, ofA, ofC, expected]) => {
  const [{ overrides }] = listModels(createSettings(ofA, ofC));
  expect(Object.fromEntries(overrides!)).toEqual(expected);
});

test.for<[string, object, RegExp | null]>([
  ["the last outage", { outage: 1 }, null],
  ["one beyond it", { outage: 2 }, /contain 1 outage/],
  ["the logged timers", { heartbeatInterval: 100, electionTick: 10 }, null],
  ["another heartbeat", { heartbeatInterval: 200 }, /the logs state/],
  ["another timeout", { electionTick: 5 }, /the logs state/],
])("options: %s", async ([, options, expected]) => {
  const history = await readLogs(writeLogs(...bootstrap, [5, "a", stop]));
  const analyze = () => analyzeLogs(history, options);
  if (expected === null) expect(analyze().outage).not.toBeNull();
  else expect(analyze).toThrow(expected);
});
