/** Tests the parts of an analysis that depend on lines other than facts, and how they are put together. */

import { expect, test } from "vitest";

import { analyzeLogs } from "#checker/analysis/incident/explain/analysis.ts";
import { prepareLogs } from "#checker/analysis/incident/explain/logs.ts";
import {
  campaign,
  depose,
  start,
  writeLogs,
  type Step,
} from "#test/checker/analysis/incident/script.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

const read = (...steps: Step[]) => readLogs(writeLogs(...steps));
const lead = (term: number) => [
  `$ became candidate at term ${term}`,
  `$ received MsgVoteResp from $ at term ${term}`,
  `$ became leader at term ${term}`,
  `raft.node: $ elected leader $ at term ${term}`,
];
const candidate = (term: number) => `$ became candidate at term ${term}`;
const request = (logTerm: number, index: number) =>
  `$ [logterm: ${logTerm}, index: ${index}] sent MsgVote request to $b at term 4`;

test("a long campaign alone does not show that a member was away", async () => {
  const history = await read([0, "a", [...start(1), ...lead(2)]], campaign(1, "c", 3), [
    3,
    "a",
    depose("c", 2, 3),
  ]);
  expect(analyzeLogs(history).outage?.cause).toMatchObject({ rejoin: null });
});

test.for<[string, Step[]]>([
  ["a member", []],
  ["the cluster", [campaign(1.5, "b", 3)]],
])(
  "in an excerpt, the first line about a leader names the one that %s lost",
  async ([, others]) => {
    const history = await read(
      [1, "c", [...campaign(1, "c", 3)[2], "raft.node: $ lost leader $a at term 3"]],
      [2, "c", ["raft.node: $ elected leader $b at term 3"]],
      ...others,
    );
    expect(analyzeLogs(history).outage?.formerLeader).toMatch(/^a+$/);
  },
);

test("no disruption is pending while the cluster has no leader", async () => {
  const history = await read(campaign(1, "c", 3), campaign(2, "c", 4), campaign(2, "b", 3));
  expect(analyzeLogs(history).pending).toEqual([]);
});

test("a disruption is pending after an outage that is over, unless the cluster was reset", async () => {
  const history = await read(
    campaign(1, "c", 3),
    campaign(1, "b", 3),
    [2, "b", lead(3).slice(1)],
    campaign(3, "c", 4),
  );
  expect(analyzeLogs(history).pending).toMatchObject([{ member: "c" }]);
  expect(analyzeLogs(Object.assign(history, { reset: {} })).pending).toEqual([]);
});

test("the selected outage comes with the settings at its end", async () => {
  const history = await read(
    [0, "a", [...start(1), ...lead(2)]],
    campaign(0.5, "c", 3),
    [1, "a", depose("c", 2, 3)],
    [2, "a", [...start(3, "3.5.9"), ...lead(4)]],
    [9, "a", start(4, "3.6.0")],
  );
  expect([1, 2].map((outage) => analyzeLogs(history, { outage }).settings.version)).toEqual([
    "3.5.9",
    "3.6.0",
  ]);
});

test("without an outage, the settings are the last", async () => {
  const history = await read([0, "a", start(1)], [9, "a", start(1, "3.5.9")]);
  expect(analyzeLogs(history)).toMatchObject({ outage: null, settings: { version: "3.5.9" } });
});

test("the analysis blames the settings of the chosen outage", async () => {
  const history = await read(
    [0, "a", ["$ became pre-candidate at term 1", ...lead(2)]],
    campaign(5, "c", 3),
    [6, "a", depose("c", 2, 3)],
  );
  expect(analyzeLogs(history).differences).toMatchObject([{ kind: "mixedPreVote" }]);
});

const campaignOfTwo = [candidate(4), request(2, 9), ...lead(4).slice(1)];

test.for<[string, string[], string]>([
  ["a campaign after a removal", ["removed member $c from cluster 5f", ...campaignOfTwo], "ab"],
  ["a campaign after another event", ["peer $c became inactive", ...campaignOfTwo], "abc"],
  [
    "a campaign among as many others",
    [candidate(4), request(2, 9), request(2, 9).replace("$b", "d".repeat(16)), ...lead(4).slice(1)],
    "abd",
  ],
  ["a shorter configuration", start(3).map((line) => line.replace(",$c", "")), "ab"],
])("the voters from a second before %s", async ([, lines, expected]) => {
  const { listVoters, facts } = prepareLogs(await read([0, "a", start(1)], [9, "a", lines]));
  const { timeMs } = facts.at(-1)!;
  const initials = [0, timeMs - 1001, timeMs - 999].map((ms) =>
    listVoters(ms)
      ?.map((id) => id.charAt(0))
      .join(""),
  );
  expect(initials).toEqual(["abc", "abc", expected]);
});

test.for<[number | null, object]>([
  [2, { voters: 2, isStated: true }],
  [null, { voters: 4, isStated: false }],
])(
  "with one log, three other members and a stated size of %s, the cluster has %j",
  async ([clusterSize, expected]) => {
    const absent = ["b", "c", "d"].map((name) => ({ id: `${name}1`, name }));
    const logs = prepareLogs(Object.assign(await read([0, "a", lead(2)]), { absent, clusterSize }));
    expect(logs.clusterSize).toEqual(expected);
    expect(["b1", "e1"].map(logs.nameOf)).toEqual(["b", "e1"]);
  },
);

test.for<[string, object, number]>([
  ["the logged one", {}, 1500],
  ["both options", { heartbeatInterval: 200, electionTick: 7 }, 1400],
  ["one option", { heartbeatInterval: 100 }, 1500],
])("the election timeout: %s", async ([, options, expected]) => {
  const logs = prepareLogs(
    await read([0, "a", ["election = 1500ms", ...lead(2).slice(1)]]),
    options,
  );
  expect(logs.facts.map(logs.timeoutMsOf)).toEqual([expected]);
});

test("unstated timers are inferred from the campaigns that follow a timeout", async () => {
  const history = await read(
    ...[0, 5.5, 14.5, 21].map((seconds, i) => campaign(seconds, "c", 3 + i)),
  );
  expect(analyzeLogs(history).outages).toMatchObject([{ timeoutMs: 5000 }]);
});
