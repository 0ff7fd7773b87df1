/** Tests what is said about an outage, given its facts. */

import { compact } from "es-toolkit";
import { expect, test, vi } from "vitest";

import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import * as measuring from "#checker/analysis/incident/explain/outage.ts";
import { findOutages, type ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";
import { describeEvidence } from "#checker/analysis/incident/wording/cause.ts";
import { describeContext } from "#checker/analysis/incident/wording/context.ts";
import { listLastFacts } from "#checker/analysis/incident/wording/last-facts.ts";
import { summarizeOutage } from "#checker/analysis/incident/wording/outage.ts";
import {
  citeLines,
  formatCitation,
  formatTimeRange,
} from "#checker/analysis/incident/wording/statement.ts";
import { listPhases } from "#checker/analysis/incident/wording/phases.ts";
import {
  continueTerm2,
  disrupt,
  findLastOutage,
  handOver,
  obstruct,
  parseTimeline,
  timeOut,
} from "#test/checker/analysis/incident/timeline.ts";
import { addTimestamps, showWithLines } from "./helpers.ts";

const othersUnknown = "The logs do not show whether the other members had a leader.";

/** Lists the evidence and the context, without the admission that there is no evidence. */
const describeAround = (outage: ExplainedOutage, logs: Logs) =>
  compact([describeEvidence(outage), ...describeContext(outage, logs)]).filter(
    ({ text }) => !/^(The logs do not show why|To learn more|If the log of)/.test(text),
  );

test.for<[string, string, string]>([
  ["a lost connection", `2000 b disconnected a; ${timeOut}`, "b lost contact with a."],
  ["an older one", `1999 b disconnected a; ${timeOut}`, ""],
  ["one after the end", `${timeOut}; 5010 b elected 3; 10001 b disconnected a`, ""],
  [
    "a closed one says more",
    `3000 b disconnected a; 3000 c disconnected a; 3001 c disconnected a closed; ${timeOut}`,
    "a closed or refused connections from c. b lost contact with a.",
  ],
  [
    "an exit says most",
    "10 c exited; 20 b disconnected c; 30 a lostQuorum 2",
    "c had exited, after a request to stop.",
  ],
  [
    "the longest stall",
    `${timeOut}; 5100 a stalled 600; 5200 a stalled 900`,
    "The leader, a, sent no heartbeat for 0.9 s.",
  ],
  [
    "a disk's stall says more",
    `${timeOut}; 5100 a stalled 600 disk; 5100 a stalled 900`,
    "The leader, a, waited for its disk for 0.6 s.",
  ],
  [
    "a silent restart",
    `1 a started 1; 2 a elected 2; ${timeOut}; 6000 a started 2`,
    "a restarted.",
  ],
  [
    "a restart in a log that may begin during a shutdown",
    `${timeOut}; 6000 a started 2`,
    "a restarted.",
  ],
  [
    "a new leader that the others have yet to log",
    "10 c campaign 3; 15 a connected b; 20 c follows 4 b",
    "",
  ],
  [
    "a term that only another member has followed",
    "5 b follows 3 a; 10 c preCampaign 2; 20 c follows 3 a",
    othersUnknown,
  ],
  [
    "a restart after a stop",
    `10 a stopped; ${timeOut}; 6000 a started 2`,
    "The leader, a, was stopped.",
  ],
  [
    "a shutdown that hangs",
    `10 a stopped; ${timeOut}; 5100 b elected 3; 9000 a exited`,
    "The leader, a, was stopped.",
  ],
  ["a stop that is the cause", "10 a stopped; 20 a exited; 30 b campaign 3", ""],
  [
    "a stop that is over",
    `10 b stopped; 20 b exited; 30 b started 2; 40 b follows 2 a; ${timeOut}`,
    "",
  ],
  [
    "a late step-down",
    `${timeOut}; 5100 b elected 3; 11000 a lostQuorum 2`,
    "a had not exited. It stepped down, because it heard from no quorum.",
  ],
  [
    "a late deposal",
    `${timeOut}; 6000 a deposed 2→3 b`,
    "a had not exited. It stepped down, because it heard of a higher term.",
  ],
  ["a handover", `4000 a stalled 900; ${handOver}; 5010 b elected 3`, ""],
  ["a disruption", `4000 b disconnected c; ${disrupt}`, "b lost contact with c."],
  ["a first attempt", `${timeOut}; 5001 b disconnected a first`, "b could not reach a."],
  [
    "the same term again",
    "10 c preCampaign 2; 20 c follows 2 a",
    "c followed a again, still in term 2.",
  ],
  ["a lease", "10 c campaign 3; 1010 b refused c lease; 2000 c campaign 4", ""],
  ["its own lease", "10 c campaign 3; 1010 c refused b lease; 2000 c campaign 4", othersUnknown],
  ["another's restart", "10 c campaign 3; 20 b stopped; 2000 c campaign 4", ""],
  ["a leader of a later term", "10 c campaign 3; 20 c follows 4 a", othersUnknown],
  [
    "a lost quorum leaves the stalls, and the members that it does not name",
    "5 c stalled 900; 6 c disconnected d; 10 a exited; 15 c disconnected b closed",
    "c reported that it had sent no heartbeat for 0.9 s. c lost contact with d.",
  ],
  ["a stall before the lead-in", `1999 a stalled 900; ${timeOut}`, ""],
  [
    "stalls of two members, up to the end",
    `3000 a stalled 900; ${timeOut}; 6000 c stalled 600 disk; 6010 b elected 3; 9000 b stalled 900`,
    "a reported that it had sent no heartbeat for 0.9 s. c reported that it had waited for its disk for 0.6 s.",
  ],
  ["the exit that is the cause", "10 a failed; 15 b disconnected a; 20 b campaign 3", ""],
  ["an exit within the story", "10 b campaign 3; 15 d exited; 20 c campaign 3", ""],
  [
    "a return before the trigger",
    "5 d exited; 10 b campaign 3; 15 b connected d; 20 c campaign 3",
    "",
  ],
  [
    "the step-down that is the cause",
    "10 a lostQuorum 2; 10 a elected 3; 10 b enteredTerm 3 a",
    "",
  ],
  ["a restart after a later stop", `${timeOut}; 6000 a stopped; 7000 a started 2`, ""],
  ["a restart after a later error", `${timeOut}; 6000 a failed; 7000 a started 2`, ""],
  [
    "a restart after another election",
    `10 a started 2; 20 a elected 3; 5000 b campaign 4; 5010 c campaign 4; 6000 a started 3`,
    "a restarted.",
  ],
  [
    "a restart of a leader that only others name",
    "5 b follows 3 d; 10 b campaign 4; 20 c campaign 4; 30 d started 3",
    "d restarted.",
  ],
  [
    "a connection lost during the outage",
    `${timeOut}; 5005 b disconnected a; 5010 b elected 3`,
    "b lost contact with a.",
  ],
  [
    "late reports in an ongoing outage",
    `${timeOut}; 6000 b disconnected d; 6001 b disconnected e`,
    "b lost contact with d and e.",
  ],
  [
    "different reporters",
    `${timeOut}; 6000 b disconnected a; 6001 c disconnected d`,
    "b lost contact with a. c lost contact with d.",
  ],
  [
    "different failures",
    `${timeOut}; 6000 b disconnected a; 6001 b disconnected d closed`,
    "d closed or refused connections from b. b lost contact with a.",
  ],
])("context: %s", ([, timeline, expected]) => {
  const statements = describeAround(...findLastOutage(timeline));
  expect(statements.map(({ text }) => text).join(" ")).toBe(expected);
});

test.for<[string, string, RegExp]>([
  ["one round", `${timeOut}; 5010 b elected 3`, /^b timed out and won term 3\.$/],
  [
    "two rounds",
    `${timeOut}; 6000 b campaign 4; 6010 b elected 4`,
    /^b campaigned once without.*round 2\.$/,
  ],
  [
    "a won pre-vote",
    "10 a exited; 20 b preCampaign 2; 30 b campaign 3 wonPreVotes; 40 b elected 3",
    /^b timed out and won term 3\.$/,
  ],
  ["a handover", `${handOver}; 5010 b elected 3`, /^b won term 3\.$/],
  ["a follower's word", `${timeOut}; 5010 c follows 3 b`, /^c followed b in term 3\.$/],
  [
    "voters differ",
    `${timeOut}; 5001 a refused b lease; 5002 c refused b otherVote; 6000 c elected 4`,
    /in which c had already voted/,
  ],
  [
    "a lease",
    "10 c preCampaign 2; 20 b refused c lease; 30 c follows 2 a",
    /1 pre-vote, which b ignored because of the leader lease/,
  ],
  [
    "an old term",
    `${timeOut}; 5001 a refused b oldTerm; 6000 c elected 4`,
    /because of its lower term/,
  ],
  [
    "one obstruction",
    `10 a lostQuorum 2; ${obstruct(20, 3)}; 90 a elected 5`,
    /^c lost 1 election, in which a rejected/,
  ],
  [
    "two obstructions",
    `10 a lostQuorum 2; ${obstruct(20, 3)}; ${obstruct(30, 4)}; 90 a elected 5`,
    /^Loop 1: c lost 2 elections/,
  ],
  ["one deposal", disrupt, /^c campaigned once, which.*reply forced a to step down\.$/],
  [
    "two deposals",
    `${disrupt}; 6000 a elected 4; 6010 a deposed 4→5 c`,
    /Loop 1: .* forced 2 leaders to step down\.$/,
  ],
  [
    "ignored requests",
    `${disrupt}; 5010 c campaign 4; 5020 b refused c lease; 6000 a elected 5`,
    /b ignored its vote requests because of the leader lease\. a won/,
  ],
  [
    "ignored requests between deposals",
    `${disrupt}; 5010 c campaign 4; 5020 b refused c lease; 6000 a elected 4; 6010 a deposed 4→5 c`,
    /2 leaders to step down\. b ignored .* leader lease, so its term stayed ahead\./,
  ],
  [
    "ignored requests after the last deposal",
    `${disrupt}; 6000 a elected 4; 6010 a deposed 4→5 c; 6020 c campaign 6; 6030 b refused c lease; 7000 a elected 7`,
    /2 leaders to step down\. b ignored .* leader lease\./,
  ],
  [
    "two timers",
    `10 a lostQuorum 2; ${obstruct(20, 3)}; 25 b enteredTerm 3 c; ${obstruct(30, 4)}; 90 a elected 5`,
    /reset the election timers of a and b\./,
  ],
  ["a restart first", `4000 c started 2; ${disrupt}`, /^c restarted and campaigned once/],
  [
    "a restart last",
    "10 c campaign 3; 20 c started 3; 30 a deposed 2→3 c",
    /^c raised its term by campaigning, and restarted/,
  ],
  ["only a restart", "20 c started 3; 30 a deposed 2→3 c", /^c restarted\./],
  ["another's term", "20 c enteredTerm 3 b; 30 a deposed 2→3 c", /^c took on the term/],
  [
    "repeated events",
    "10 a failed; 20 a started 2; 30 a failed; 40 a started 2",
    /^a started \(2 times\)\. a exited with an error\.$/,
  ],
  [
    "events of several members",
    `${timeOut}; 5001 a lostQuorum 2; 5002 a stopped; 5003 c stopped; 5010 b elected 3`,
    /^a stepped down, because it heard from no quorum\. a was stopped\. c was stopped\./,
  ],
  [
    "the leader's word for the campaigns",
    "10 a refused c lease; 20 a refused c lease; 30 a deposed 2→4 c",
    /^c campaigned 2 times, which/,
  ],
  [
    "restarts around a campaign",
    "5 c started 2; 10 c campaign 3; 20 c started 3; 25 c campaign 4; 30 a deposed 2→4 c",
    /^c raised its term by campaigning, and restarted/,
  ],
  [
    "a campaign and a restart at once",
    "10 c campaign 3; 10 c started 3; 30 a deposed 2→3 c",
    /^c raised its term by campaigning, and restarted/,
  ],
  [
    "two deposers",
    `${disrupt}; 6000 a elected 4; 6005 b connected c; 6010 a deposed 4→5 b`,
    /c's reply forced a to step down\. .* b's reply forced a to step down\.$/,
  ],
  [
    "another's ignored requests",
    `${disrupt}; 5010 b campaign 4; 5020 d refused b lease; 6000 a elected 5`,
    /forced a to step down\. b started 1 election, which d ignored/,
  ],
  [
    "a pre-vote is no election",
    "10 a failed; 20 b preCampaign 2; 21 c refused b staleLog; 30 b campaign 3; 31 c refused b staleLog; 40 c elected 4",
    /^b lost 1 pre-vote, .* b lost 1 election, .* c won term 4\.$/,
  ],
  [
    "a lost election that resets no timer",
    `10 a lostQuorum 2; ${obstruct(20, 3)}; 30 c campaign 4; 31 b refused c staleLog; 90 a elected 5`,
    /^c lost 2 elections/,
  ],
  [
    "voters of several rounds",
    `${timeOut}; 5001 c refused b oldTerm; 5010 b campaign 4; 5011 a refused b oldTerm; 6000 c elected 9`,
    /^b started 2 elections, which a and c ignored/,
  ],
  [
    "timeouts after a failed handover",
    `${handOver}; 6000 b campaign 4; 7000 b campaign 5; 7010 b elected 5`,
    /^b campaigned 2 times without winning\. b timed out and won/,
  ],
])("story: %s", ([, timeline, expected]) => {
  const [outage] = findLastOutage(timeline);
  const phases = listPhases(outage, null);
  expect(phases.map(({ text }) => text).join(" ")).toMatch(expected);
});

test.for<[string, string, RegExp]>([
  [
    "different leaders",
    "10 c elected 3",
    /b followed a in term 2\. c became the leader of term 3\.$/,
  ],
  ["lost contact", "10 b disconnected c", /b lost contact with it\.$/],
  ["renewed contact", "10 b disconnected c; 20 a connected c", /^$/],
  ["contact before and after", "5 a connected c; 10 b disconnected c; 20 a connected c", /^$/],
  ["a line of its own", "10 b disconnected c; 10 c connected a", /^$/],
  ["following while it stops", "10 c stopped; 20 c follows 2 a; 30 c exited", /c was stopped\.$/],
  ["following after a stop that no exit bears out", "10 c stopped; 20 c follows 2 a", /^$/],
  ["following after a restart", "10 c stopped; 15 c started 2; 20 c follows 2 a", /^$/],
  [
    "no leader at all",
    `10 a lostQuorum 2; ${timeOut}`,
    /^a stepped down\. b campaigned\. c entered term 3/,
  ],
  ["a start", "10 c started 2", /c started\.$/],
  ["following after an error", "10 c failed; 20 c follows 2 a", /c exited with an error\.$/],
  ["a pre-vote", "10 c preCampaign 2", /c asked for pre-votes\.$/],
  ["a deposal", "10 a deposed 2→3 c", /^a stepped down\./],
])("last facts: %s", ([, timeline, expected]) => {
  const statements = listLastFacts(continueTerm2(timeline));
  expect(statements.map(({ text }) => text).join(" ")).toMatch(expected);
});

test.for<[string, string, string]>([
  [
    "half a timeout",
    "10 a exited; 20 b campaign 3; 511 b elected 3",
    "no stable leader for at least 0.5 s",
  ],
  ["less", "10 a exited; 20 b campaign 3; 510 b elected 3", "no stable leader for an unknown time"],
  ["ongoing", timeOut, "no stable leader for at least 0.8 s, until the logs end"],
  ["one member", "10 c campaign 3", "c had no leader for at least 0.8 s, until its log ends"],
  ["a disruption", disrupt, "no stable leader for an unknown time, until the logs end"],
  [
    "a rejoin",
    `4000 c started 2; ${disrupt}`,
    "no stable leader for an unknown time after c rejoined, until the logs end",
  ],
])("summary: %s", ([, timeline, expected]) => {
  expect(summarizeOutage(...findLastOutage(timeline), false).text).toBe(expected);
});

test.for<[string, number[], string[], string]>([
  ["one line", [7], [], "line 7"],
  ["three lines", [10, 7, 9], [], "lines 7,9,10"],
  ["four lines", [10, 7, 9, 8], [], "lines 7-10"],
  ["files of different names", [7], ["y/b.log"], "a.log:7"],
  ["files of the same name", [7], ["y/a.log"], "x/a.log:7"],
])("citation: %s", ([, numbers, others, expected]) => {
  const lines = numbers.map((line) => ({ file: "x/a.log", line, text: "" }));
  expect(formatCitation({ text: "", lines }, ["x/a.log", ...others])).toBe(expected);
});

test.for([
  ["10 a lostQuorum 2", "The leader, a, stepped down, because it heard from no quorum."],
  ["10 a deposed 2→3 d", "A higher term from d forced the leader, a, to step down."],
])("a leader that is cut off with a follower has not timed out: %s", ([loss, expected]) => {
  const logs = {
    ...continueTerm2(`${loss}; 1000 a preCampaign 3; 1500 b preCampaign 2; 2000 a preCampaign 3`),
    listVoters: () => ["a", "b", "c", "d", "e"],
  };
  expect(findOutages(logs).map((outage) => summarizeOutage(outage, logs, false))).toMatchObject([
    { members: ["a", "b"], cause: { text: expected } },
  ]);
});

test("a line that is cited twice is listed once", () => {
  const lines = ["a.log", "b.log", "a.log"].map((file) => ({ file, line: 7, text: "" }));
  expect(formatCitation({ text: "", lines }, ["a.log", "b.log"])).toBe("a.log:7 b.log:7");
});

test("no text, quote or file name can control the terminal", () => {
  const text = "a\u001B[2J";
  const statement = citeLines(text, [{ text, location: { file: text, line: 1 } }]);
  const [outage, logs] = findLastOutage("10 c campaign 3");
  expect(showWithLines(statement)).not.toContain(text);
  expect(formatCitation(statement, [text, "b.log"])).not.toContain(text);
  expect(summarizeOutage({ ...outage, members: [text] }, logs, false).text).not.toContain(text);
});

test.for<[string, number[], string]>([
  ["one second", [9000, 9900], "00:00:09"],
  ["one minute", [9000, 10_000, 14_000], "00:00:09-14"],
  ["two minutes", [9000, 74_000], "00:00:09-00:01:14"],
  ["midnight", [86_399_000, 86_401_000], "23:59:59-00:00:01"],
  ["a clock that is behind", [9000, 8000], "00:00:09"],
])("time range: %s", ([, times, expected]) => {
  const logs = parseTimeline(times.map((ms) => `${ms} a failed`).join("; "));
  addTimestamps(logs);
  expect(formatTimeRange(logs.facts)).toBe(expected);
});

test.for<[string, string, string]>([
  ["an exit", `1000 d failed; ${timeOut}`, "d had exited at 00:00:01. [1000 d failed]"],
  [
    "a stall",
    `3000 a stalled 900; ${timeOut}`,
    "at 00:00:03 that it had sent no heartbeat for 0.9 s. [3000 a stalled 900]",
  ],
  [
    "a restart",
    `1 a started 1; 2 a elected 2; ${timeOut}; 6000 a started 2; 7000 a started 2`,
    "at 00:00:06. [6000 a started 2]",
  ],
  [
    "a step-down",
    `${timeOut}; 6000 a lostQuorum 2`,
    "and stepped down at 00:00:06. [6000 a lostQuorum 2]",
  ],
  [
    "each member's first report",
    `2000 c disconnected a; 3000 b disconnected a; 4000 c disconnected a; ${timeOut}`,
    "b and c lost contact with a between 00:00:02 and 00:00:03. [2000 c disconnected a; 3000 b disconnected a]",
  ],
  [
    "a return to the latest leader",
    "5 c follows 3 b; 10 c preCampaign 3; 1000 c follows 3 b; 2000 c follows 4 a",
    "again at 00:00:01, still in term 3. [1000 c follows 3 b]",
  ],
])("time and lines of a circumstance: %s", ([, timeline, expected]) => {
  const [outage, logs] = findLastOutage(timeline);
  addTimestamps(logs);
  expect(describeAround(outage, logs).map(showWithLines).join(" ")).toContain(expected);
});

test.for<[string, string, boolean]>([
  ["a timeout may continue an older outage", timeOut, true],
  ["a start does not", "10 b started 2; 20 c started 2", false],
  ["nor does the timeout of a new member", `10 b started 0; ${timeOut}`, false],
  ["another log may name it", `0 a elected 2; ${timeOut}`, false],
])("without a known leader, %s", ([, timeline, expected]) => {
  const logs = parseTimeline(timeline);
  const outage = { ...findOutages(logs).at(-1)!, formerLeader: null };
  const text = describeAround(outage, logs).map(showWithLines).join();
  expect(text.startsWith("No earlier line names a leader")).toBe(expected);
});

test("the last facts cover a member without a log, if others report on it", () => {
  const logs = continueTerm2("1000 b disconnected d; 2000 a disconnected d; 3000 b disconnected d");
  addTimestamps(logs);
  const history = { ...logs.history, absent: ["d", "e"].map((id) => ({ id, name: id })) };
  expect(
    listLastFacts({ ...logs, history })
      .slice(2)
      .map(showWithLines),
  ).toEqual([
    "c followed a in term 2 at 00:00:00. [0 c follows 2 a]",
    "a and b lost contact with d between 00:00:01 and 00:00:02. [1000 b disconnected d; 2000 a disconnected d]",
  ]);
});

test.for(["1 a elected 2", "1 a connected b"])(
  "silent members do not disagree with %s",
  (timeline) => {
    expect(listLastFacts(parseTimeline(timeline))).toEqual([]);
  },
);

test("loops are numbered and labeled, and each phase has its facts in order", () => {
  const [outage] = findLastOutage(
    `${disrupt}; 5010 c campaign 4; 5020 b refused c lease; 6000 a elected 4; 6010 a deposed 4→5 c; ${obstruct(7000, 6)}; ${obstruct(8000, 7)}; 9000 b follows 8 a`,
  );
  const phases = listPhases(outage, null);
  expect(phases.map(({ facts, loop }) => [facts.map(({ timeMs }) => timeMs), loop])).toEqual([
    [[4900], undefined],
    [[5000, 5020, 6010], { label: "Loop 1: c forces each new leader to step down", deposes: true }],
    [
      [7000, 7001, 7002, 8000, 8001, 8002],
      { label: "Loop 2: c loses, and resets timers", deposes: false },
    ],
    [[9000], undefined],
  ]);
  expect(phases[1]!.text).toMatch(/c's replies forced 2 leaders to step down\. b ignored/);
  expect(phases[2]!.text).toMatch(/^Loop 2: .* Its campaigns reset the election timer of a/);
});

test.for<[string, boolean, RegExp]>([
  ["the cluster tells every round", true, /^b campaigned once.* c campaigned once/],
  ["one member tells only its own", false, /^c campaigned once without winning\.$/],
])("the timeline of %s", ([, isClusterWide, expected]) => {
  const [outage] = findLastOutage("10 b campaign 3; 20 c campaign 3");
  const phases = listPhases({ ...outage, isClusterWide, members: ["c"] }, null);
  expect(phases.map(({ text }) => text).join(" ")).toMatch(expected);
});

test.for<[string, ms: number, isExact: boolean, resolutionMs: number, string]>([
  ["below the resolution", 499, true, 1000, "a moment"],
  ["half of it", 500, true, 1000, "1 s"],
  ["whole seconds", 19_400, true, 1000, "19 s"],
  ["minutes", 180_000, true, 1000, "3 min"],
  ["finer timestamps", 1400, true, 1, "1.4 s"],
  ["a weak bound after a timeout", 499, false, 1, "about an election timeout or more"],
])("length: %s", ([, ms, isExact, resolutionMs, text]) => {
  const [outage, logs] = findLastOutage(timeOut);
  addTimestamps(logs, resolutionMs);
  vi.spyOn(measuring, "measureOutage").mockReturnValue({ ms, isExact });
  expect(summarizeOutage(outage, logs, false).length).toEqual({ ms, isExact, text });
});

test("a summary has the time of the trigger, sorted members and whole milliseconds", () => {
  const [outage, logs] = findLastOutage(`${timeOut}; 6000.6 b campaign 4`);
  addTimestamps(logs);
  expect(
    summarizeOutage({ ...outage, isClusterWide: false, members: ["c", "b"] }, logs, false),
  ).toMatchObject({
    text: "b and c had no leader for at least 1.8 s, until the logs end",
    time: "00:00:05",
    members: ["b", "c"],
    isClusterWide: false,
    isOngoing: true,
    length: { ms: 1800 },
    cause: { kind: "timeout" },
  });
});

test("an outage without times has no length", () => {
  const [outage, logs] = findLastOutage(timeOut);
  Object.assign(outage.trigger.source, { ms: null });
  expect(summarizeOutage(outage, logs, false).length).toBeNull();
});

test("an outage that a reset cuts short does not last until the logs end", () => {
  const [outage, logs] = findLastOutage(timeOut);
  Object.assign(logs.history, { reset: {} });
  expect(summarizeOutage(outage, logs, false).text).not.toContain("until");
});
