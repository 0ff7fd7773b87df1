/** Tests which rows the table of remedies has, and what they say, without any search. */

import { expect, test } from "vitest";

import { analyzeLogs } from "#checker/incident/explain/analysis.ts";
import type { Match } from "#checker/incident/explain/match.ts";
import { listModels } from "#checker/incident/explain/models.ts";
import type { Settings } from "#checker/incident/explain/settings.ts";
import type { CheckedRemedy } from "#checker/incident/remedies/check-remedies.ts";
import { listRemedies } from "#checker/incident/remedies/list-remedies.ts";
import { listEpisodeLines } from "#checker/incident/reproduction/episodes.ts";
import { describeRemedies } from "#checker/incident/wording/remedies.ts";
import { listEpisodes } from "#test/checker/incident/helpers.ts";
import {
  bootstrap,
  campaign,
  depose,
  elect,
  stop,
  writeLogs,
  type Step,
} from "#test/checker/incident/script.ts";
import { readLogs } from "#traces/logs/parse/read-logs.ts";

const rejoin: Step[] = [
  campaign(10, "c", 3),
  [10.5, "a", depose("c", 2, 3)],
  ...elect(12, "a", 4, "c"),
];
const replacement = elect(10, "b", 3, "c");
const slowTimers = { timers: { source: "logs", tickMs: 200, electionTick: 6 } } as const;

/** Stands in for the search, with a trace that prints each line in a step of its own. */
async function assumeMatch(steps: Step[], settings: Partial<Settings>) {
  const history = await readLogs(writeLogs(...bootstrap, ...steps));
  const logged = analyzeLogs(history);
  const analysis = { ...logged, settings: { ...logged.settings, ...settings } };

  const episode = listEpisodes(history).at(-1)!;
  const lines = listEpisodeLines(episode).map(({ line }, step) => ({ ...line.location, step }));
  const trace = { history: { lines } } as unknown as Match["trace"];
  const match: Match = { kind: "found", trace, episode, model: listModels(analysis.settings)[0] };
  return { analysis, match };
}

test.for<[string, Step[], Partial<Settings>, string]>([
  ["a rejoin", rejoin, {}, "none prevote prevention"],
  ["with slow timers", rejoin, slowTimers, "none timers prevote prevention"],
  ["before 3.4", rejoin, { version: "3.3.15" }, "none upgrade prevote prevention"],
  ["unequal heartbeats", [[0.1, "b", ["heartbeat = 50ms"]], ...rejoin], {}, ""],
  ["unequal timeouts", [[0.1, "b", ["election = 5000ms"]], ...rejoin], slowTimers, "none prevote"],
  ["a silent leader", replacement, {}, ""],
  ["a silent leader and slow timers", replacement, slowTimers, "none timers"],
  ["a stopped leader", [[9, "a", stop], ...replacement], slowTimers, ""],
  [
    "a stall meanwhile",
    [[10.015, "c", ["sync duration of 5s, expected less than 1s"]], ...replacement],
    slowTimers,
    "",
  ],
])("rows: %s", async ([, steps, settings, expected]) => {
  const { analysis, match } = await assumeMatch(steps, settings);
  const ids = listRemedies(analysis, match).map(({ id }) => id);
  expect(ids.join(" ")).toBe(expected);
});

test("each row changes only what it names", async () => {
  const { analysis, match } = await assumeMatch(rejoin, { ...slowTimers, version: "3.3.15" });
  const { members } = match.episode;
  const unlogged = ["d", "e"].map((name) => ({ ...members[1]!, name, id: name, lines: null }));
  const remedies = listRemedies(analysis, {
    ...match,
    episode: { members: [...members, ...unlogged] },
  });

  const scenario = { members: 5, tickMs: 200, electionTick: 6 };
  const [off, on] = [false, true].map((preVote) => ({ rules: { preVote } }));
  expect(remedies).toMatchObject([
    { label: "etcd 3.3.15, as it was", variant: off, scenario },
    { id: "timers", variant: off, scenario: { members: 5, tickMs: 100, electionTick: 10 } },
    { id: "upgrade", variant: { name: "etcd-3.4" }, scenario },
    { id: "prevote", variant: on, scenario },
    { id: "prevention", variant: on, scenario: { ...scenario, name: "partition" } },
  ]);
});

test("a silent leader is down from the start", async () => {
  const { analysis, match } = await assumeMatch(replacement, slowTimers);
  const { cluster } = listRemedies(analysis, match)[0]!.scenario;
  expect(cluster!.filter(({ condition }) => condition === "down")).toMatchObject([{ name: "a" }]);
});

function createChecked(fields: object): CheckedRemedy {
  const results = { stableLeader: { verdict: "holds" }, safety: [] };
  return { id: "none", label: "", variant: {}, ...results, ...fields } as unknown as CheckedRemedy;
}

test.for<[string, string, object, string]>([
  ["no round", "holds", { value: 0, bound: "exact" }, "no outage"],
  ["an exact count", "holds", { value: 1, bound: "exact" }, "1 round"],
  ["a bound", "holds", { value: 2, bound: "upper" }, "≤ 2 rounds"],
  ["an unfinished count", "unknown", { value: 2, bound: "exact" }, "recovers"],
])("worst case: %s", ([, verdict, worstCase, expected]) => {
  const remedy = createChecked({ rounds: { verdict, worstCase } });
  expect(describeRemedies([remedy], { fixes: [] }).rows[0]!.worstCase).toBe(expected);
});

test.for<[string, number, string[], boolean]>([
  ["a fifth shorter", 800, [], true],
  ["less than that", 801, [], false],
  ["beside other advice", 800, ["Enable PreVote."], false],
])("advice on timers: %s", ([, meanMs, fixes, expected]) => {
  const remedies = Object.entries({ none: 1000, timers: meanMs }).map(([id, value]) =>
    createChecked({ id, recovery: { meanMs: { value }, p99Ms: null, atLeast: [] } }),
  );
  expect(describeRemedies(remedies, { fixes }).fix !== null).toBe(expected);
});
