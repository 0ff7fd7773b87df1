/** Tests how a cause is worded, and which lines prove it. */

import { expect, test } from "vitest";

import type { Disruption } from "#checker/analysis/incident/explain/disruption.ts";
import { findOutages, type ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";
import {
  describeCause,
  describeSettingDifference,
  describeEvidence,
} from "#checker/analysis/incident/wording/cause.ts";
import {
  continueTerm2,
  disrupt,
  findLastOutage,
  handOver,
  timeOut,
} from "#test/checker/analysis/incident/timeline.ts";
import type { MemberHistory } from "#checker/analysis/logs/history/history.ts";
import { createLine, showWithLines } from "./helpers.ts";

test.for<[string, string, number[]]>([
  ["an exit", "10 a exited", [10]],
  ["an error", "10 a failed", [10]],
  ["a restart", "10 a started 2", [10]],
  ["a start", "10 b started 2; 20 c started 2", [10, 20]],
  ["a step-down", "10 a lostQuorum 2", [10]],
  ["a deposal", "10 a deposed 2→3 c", [10]],
  ["a higher term", "10 b enteredTerm 3 a; 20 c enteredTerm 3 a", [20]],
  ["timeouts", "10 b campaign 3; 20 c campaign 3", [10, 20]],
  ["a handover", `${handOver}; 5010 b elected 3`, [4990]],
  ["a stop and a handover", `4900 a stopped; ${handOver}; 5010 b elected 3`, [4900, 4990]],
  ["an unfinished handover", handOver, [4990]],
  ["a lost quorum", "10 a exited; 20 b exited", [10, 20]],
  [
    "the campaign for the deposing term",
    "10 c campaign 3; 20 c campaign 4; 30 c campaign 5; 40 a deposed 2→4 c",
    [20, 40],
  ],
  [
    "a term that was taken on",
    "10 c enteredTerm 3 b; 20 c campaign 4; 30 a deposed 2→3 c",
    [10, 30],
  ],
  [
    "the last sign of a term whose rise is unseen",
    "10 a refused c lease; 20 a refused c lease; 30 a deposed 2→4 c",
    [20, 30],
  ],
])("times of the cited lines: %s", ([, timeline, expected]) => {
  const { lines } = describeCause(findLastOutage(timeline)[0]);
  expect(lines.map(({ text }) => Number.parseInt(text))).toEqual(expected);
});

const refusal = "10 a exited; 20 c disconnected b closed";

test.for<[string, string, Partial<ExplainedOutage>, RegExp]>([
  ["a handover by an unknown leader", handOver, { formerLeader: null }, /^The leader asked b/],
  ["the silence of an unknown leader", timeOut, { formerLeader: null }, /from a leader and/],
  [
    "an exit and a refusal",
    refusal,
    { isClusterWide: true, members: ["a", "c"] },
    /^a had exited, and b closed or refused connections, which left no quorum\.$/,
  ],
  [
    "a refusal that only some have seen",
    refusal,
    { isClusterWide: false, members: ["d", "a", "c"] },
    /left c and d without a quorum\.$/,
  ],
  [
    "a refusal without survivors",
    refusal,
    { isClusterWide: false, members: ["a"] },
    /left no quorum/,
  ],
  [
    "exits are certain",
    "10 a exited; 20 b exited",
    { isClusterWide: false, members: ["c"] },
    /left no quorum/,
  ],
  [
    "only refusals",
    "10 a lostQuorum 2; 20 a disconnected b closed; 30 a disconnected c closed",
    {},
    /^b and c closed or refused/,
  ],
])("cause: %s", ([, timeline, fields, expected]) => {
  expect(describeCause({ ...findLastOutage(timeline)[0], ...fields }).text).toMatch(expected);
});

test("an obstructor's stale log is cited", () => {
  const [outage, { facts }] = findLastOutage(`${disrupt}; 6000 a refused c staleLog`);
  const cause = { ...outage.cause, obstruction: facts.at(-1) } as Disruption;
  expect(showWithLines(describeCause({ ...outage, cause }))).toContain(
    `with its stale log, but kept disrupting the elections. [${disrupt}; 6000 a refused c staleLog]`,
  );
});

test.for<[string, string, string | undefined]>([
  ["none", timeOut, undefined],
  [
    "a slow disk",
    `${timeOut}; 7000 a stalled 4000 disk`,
    "The leader, a, waited for its disk for 4.0 s.",
  ],
  [
    "a pause, which also costs connections",
    `${timeOut}; 8000 b disconnected a; 9000 a stalled 6000`,
    "The leader, a, sent no heartbeat for 6.0 s.",
  ],
  [
    "a stall rather than a closed connection",
    `4000 b disconnected a closed; ${timeOut}; 7000 a stalled 4000 disk`,
    "The leader, a, waited for its disk for 4.0 s.",
  ],
  [
    "a stall of more than a timeout that has just ended",
    `4985 a stalled 1400 disk; ${timeOut}`,
    "The leader, a, waited for its disk for 1.4 s.",
  ],
  ["a long stall that was over", `4100 a stalled 1400 disk; ${timeOut}`, undefined],
  ["a stall that was over", `4500 a stalled 900; ${timeOut}`, undefined],
  ["a stall that began later", `${timeOut}; 7000 a stalled 1500 disk`, undefined],
  ["a follower's stall", `4500 c stalled 1500 disk; ${timeOut}`, undefined],
  [
    "both followers' stalls before a step-down",
    "4400 b stalled 1000 disk; 4500 c stalled 1500 disk; 5000 a lostQuorum 2",
    "c waited for its disk for 1.5 s.",
  ],
  [
    "the stall of the only follower that is left",
    "10 b exited; 4500 c stalled 1500 disk; 5000 a lostQuorum 2",
    "c waited for its disk for 1.5 s.",
  ],
  ["a bystander's stall", "4500 c stalled 1500 disk; 5000 a lostQuorum 2", undefined],
  ["a kill", `4000 b disconnected a closed; ${timeOut}`, "a closed or refused connections from b."],
  [
    "a kill after the timeout",
    `${timeOut}; 7000 b disconnected a; 7001 b disconnected a closed`,
    undefined,
  ],
  ["a cut or a pause", `4000 b disconnected a; ${timeOut}; 9000 c disconnected a`, undefined],
  ["a stop before its election", `10 a stopped; 20 b follows 2 a; ${timeOut}`, undefined],
  [
    "a leader that goes on ticking",
    `${timeOut}; 5500 a lostQuorum 2`,
    "The leader, a, heard from no quorum, and stepped down.",
  ],
  ["a shutdown that hangs", `10 a stopped; ${timeOut}`, "The leader, a, was stopped."],
])("evidence: %s", ([, timeline, expected]) => {
  expect(describeEvidence(findLastOutage(timeline)[0])?.text).toBe(expected);
});

test("a long stall counts if it ended within the whole second in which the timeout was logged", () => {
  const logs = continueTerm2(`4600 a stalled 1200; ${timeOut}`);
  const timestamp = { ms: 4490, resolutionMs: 1000 };
  Object.assign(logs.listFacts("campaign")[0]!.source.line, { timestamp });
  expect(describeEvidence(findOutages(logs).at(-1)!)?.text).toContain("no heartbeat for 1.2 s");
});

const createProcess = (name: string, stated: object[], kinds: string[] = []) =>
  ({
    name,
    settings: Object.assign({}, ...stated) as object,
    server: stated.map((settings) => ({
      ...createLine(Object.entries(settings).flat().join("=")),
      event: { kind: "setting", settings },
    })),
    raft: kinds.map((kind, i) => ({ ...createLine(`${kind} ${i}`), parsed: { kind } })),
  }) as unknown as MemberHistory;

test("unequal timers cite the last line that states each timeout", () => {
  const fastest = createProcess("a", [{ electionMs: 700 }, { electionMs: 500 }]);
  const slowest = createProcess("b", [{ electionMs: 5000 }, { heartbeatMs: 600 }]);
  expect(
    showWithLines(describeSettingDifference({ kind: "unequalTimers", fastest, slowest })),
  ).toContain("b sends a heartbeat only every 0.6 s. [electionMs=500; electionMs=5000]");
});

test("mixed PreVote cites the setting, or else the first campaign", () => {
  const off = [
    createProcess("a", [{ preVote: false }], ["becameCandidate"]),
    createProcess("b", [], ["becameFollower", "becameCandidate"]),
  ];
  const on = [createProcess("c", [{ preVote: null }], ["becamePreCandidate", "becameCandidate"])];
  expect(showWithLines(describeSettingDifference({ kind: "mixedPreVote", off, on }))).toContain(
    "[preVote=false; becameCandidate 1; becamePreCandidate 0]",
  );
});
