/** Tests the gaps, the advice, the assumptions and the answer of a report. */

import { expect, test } from "vitest";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import type { Match } from "#checker/analysis/incident/explain/match.ts";
import { judgeIncident } from "#checker/analysis/incident/incident.ts";
import type { IncidentReport } from "#checker/analysis/incident/schema.ts";
import { listAssumptions } from "#checker/analysis/incident/wording/match.ts";
import { explainLogs } from "#test/checker/analysis/incident/helpers.ts";
import {
  bootstrap,
  campaign,
  depose,
  elect,
  start,
  stop,
  writeLogs,
  type Step,
} from "#test/checker/analysis/incident/script.ts";
import { findLastOutage, timeOut } from "#test/checker/analysis/incident/timeline.ts";

const restart = (seconds: number): Step => [seconds, "c", start(2)];
const removal = "removed member $b from cluster 5f";
const rejoin: Step[] = [
  campaign(10, "c", 3),
  [10.5, "a", depose("c", 2, 3)],
  ...elect(12, "a", 4, "c"),
];
const stall = "sync duration of 2s, expected less than 1s";
const loseAndRegain = (lostAt: number, regainedAt: number): Step[] => [
  [lostAt, "a", ["peer $b became inactive"]],
  [regainedAt, "a", ["peer $b became active"]],
];
const slowMember: Step = [0.1, "b", ["election = 2000ms"]];

test.for<[string, Step[], "unexplained" | "gaps" | "warnings" | "fixes", RegExp]>([
  ["restarts alone", [5, 6, 7].map(restart), "unexplained", /^$/],
  ["a replayed removal", [restart(5), [6, "c", [removal]]], "unexplained", /^$/],
  ["the next term", [campaign(5, "c", 3)], "gaps", /^$/],
  ["a skipped term", [campaign(5, "c", 5)], "gaps", /A term jumps/],
  [
    "a step-down without a reason",
    [[5, "a", ["raft.node: $ lost leader $ at term 2"]]],
    "gaps",
    /the reason is missing/,
  ],
  ["a stall without an outage", [[5, "b", [stall]]], "warnings", /its disk/],
  [
    "a stall beside an outage",
    [[5, "b", [stall]], ...rejoin],
    "warnings",
    /^b reported .* its disk for 2\.0 s\.$/,
  ],
  ["a stall that is among the causes", [[10, "b", [stall]], ...rejoin], "warnings", /^$/],
  [
    "a lost connection",
    loseAndRegain(30, 30.1),
    "warnings",
    /^a lost contact with b at 10:00:30\.$/,
  ],
  [
    "a link that flaps",
    [30, 40, 50].flatMap((seconds) => loseAndRegain(seconds, seconds + 2)),
    "warnings",
    /^a lost contact with b at 10:00:30\. a lost contact with b at 10:00:50\.$/,
  ],
  ["a connection that is replaced after a start", loseAndRegain(5, 5.1), "warnings", /^$/],
  ["one that stays down after a start", loseAndRegain(5, 8), "warnings", /^a lost contact/],
  ["one to a stopped member", [[29, "b", stop], ...loseAndRegain(30, 40)], "warnings", /^$/],
  [
    "one to a member that is back, without its log",
    [[19, "b", stop], ...loseAndRegain(20, 25), ...loseAndRegain(30, 40)],
    "warnings",
    /^a lost contact with b at 10:00:30\.$/,
  ],
  ["timers that still differ", [slowMember, ...rejoin], "fixes", /give them all the same/],
  [
    "timers that were fixed",
    [slowMember, ...rejoin, [20, "b", start(4)]],
    "fixes",
    /^Enable PreVote/,
  ],
  [
    "PreVote was enabled since",
    [
      ...rejoin,
      [
        20,
        "c",
        [
          ...start(4),
          "$ became pre-candidate at term 4",
          "raft.node: $ elected leader $a at term 4",
        ],
      ],
    ],
    "fixes",
    /^$/,
  ],
])("report: %s", async ([, steps, field, expected]) => {
  const report = await explainLogs(writeLogs(...bootstrap, ...steps));
  const texts = report[field].map((each) => (typeof each === "string" ? each : each.text));
  expect(texts.join(" ")).toMatch(expected);
});

test.for<[string, string, string[], string[], RegExp]>([
  ["everything is stated", "logs", ["3.4.23"], ["tick"], /^$/],
  ["given timers", "options", ["3.4.23"], [], /^$/],
  ["estimated timers", "estimate", ["3.4.23"], [], /1\.0 s \(estimated/],
  ["no release", "logs", [], [], /etcd 3\.4 \(a guess/],
  ["two releases", "logs", ["3.4.23", "3.5.0"], [], /they ran 3\.4\.23 and 3\.5\.0/],
  ["a pause", "logs", ["3.4.23"], ["pause"], /a could not be reached\./],
  ["a lost message", "logs", ["3.4.23"], ["lose"], /includes 1 lost message\./],
])("assumptions: %s", ([, source, versions, actions, expected]) => {
  const [outage, logs] = findLastOutage(timeOut);
  const processes = versions.map((version) => ({ version, versionFrom: "line" }));
  const analysis = { outage, logs, settings: { processes } } as unknown as Analysis;

  const model = { server: { version: "3.4" }, timers: { source, tickMs: 100, electionTick: 10 } };
  const steps = actions.map((kind) => ({ member: "a", action: { kind } }));
  const match = { model, trace: { steps } } as unknown as Match;
  expect(listAssumptions(analysis, match).join(" ")).toMatch(expected);
});

test.for<[string, object, string]>([
  ["a trace", { match: { result: "found" } }, "pass"],
  ["no trace", { match: { result: "notFound" } }, "unknown"],
  ["a stopped search", { match: { result: "stopped" } }, "unknown"],
  [
    "a cluster that is still down",
    { outages: [{ isClusterWide: true, isOngoing: true }] },
    "unknown",
  ],
  ["a member that is still without a leader", { outages: [{}, { isOngoing: true }] }, "unknown"],
  ["a violation beside a gap", { gaps: [{}], remedies: { safety: "violated" } }, "fail"],
])("answer: %s", ([, fields, expected]) => {
  const found = { unexplained: [], gaps: [], outages: [{ isClusterWide: true }], explained: 0 };
  const report = { ...found, match: null, remedies: null, ...fields };
  expect(judgeIncident(report as unknown as IncidentReport)).toBe(expected);
});
