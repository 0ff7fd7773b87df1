/** Tests the parts of a report, and how they are put together, on made-up analyses. */

import { expect, test, vi } from "vitest";

import type { Analysis } from "#checker/analysis/incident/explain/analysis.ts";
import { findPendingDisruptions } from "#checker/analysis/incident/explain/disruption.ts";
import type { Logs } from "#checker/analysis/incident/explain/logs.ts";
import type { MatchResult } from "#checker/analysis/incident/explain/match.ts";
import { findOutages, type ExplainedOutage } from "#checker/analysis/incident/explain/outages.ts";
import * as settings from "#checker/analysis/incident/explain/settings.ts";
import * as invariants from "#checker/analysis/incident/invariants/log-invariants.ts";
import {
  describeAnalysis,
  listCauses,
  listNumberedOutages,
} from "#checker/analysis/incident/wording/explanation.ts";
import { composeAdvice } from "#checker/analysis/incident/wording/fix.ts";
import { describeMatch, listAssumptions } from "#checker/analysis/incident/wording/match.ts";
import { listUnexplained } from "#checker/analysis/incident/wording/unexplained.ts";
import { listWarnings } from "#checker/analysis/incident/wording/warnings.ts";
import {
  continueTerm2,
  disrupt,
  obstruct,
  timeOut,
} from "#test/checker/analysis/incident/timeline.ts";
import { addTimestamps, createLine, showWithLines } from "./helpers.ts";

const file = { file: "a.log", hasInfoLevel: true, cutLines: [], warnings: [], problems: [] };
const timers = { source: "logs", tickMs: 100, electionTick: 10 };
const reset = { kind: "restored", member: "a", version: "3.5.1", line: createLine("restore") };
const problem = (kind: string, text: string) => ({ kind, ...createLine(text) });
const crash = { sources: [{ ...file, problems: [problem("exit", "bad WAL")] }] };

const calm = "10 b connected a";
const campaigns = "10 c campaign 3; 20 c campaign 4; 30 c campaign 5";
const twoOutages = `${timeOut}; 5010 b elected 3; 9000 b failed`;

/** Explains the last outage of a timeline. */
function analyze(timeline: string, history: object = {}, ofSettings: object = {}): Analysis {
  const logs = continueTerm2(timeline);
  const outages = findOutages(logs);
  const members = logs.history.members.map((member) => ({ ...member, processes: [] }));
  return {
    logs: {
      ...logs,
      history: { ...logs.history, members, sources: [file], skipped: [], ...history },
    },
    outages,
    outage: outages.at(-1) ?? null,
    withheld: [],
    differences: [],
    longerStalls: [],
    pending: "reset" in history ? [] : findPendingDisruptions(logs),
    settings: { version: null, processes: [], timers, ...ofSettings },
  } as unknown as Analysis;
}

test.for<[string, string, object, RegExp]>([
  ["no outage", calm, {}, /^etcd: no line shows the loss of a leader\. .* only at elections/],
  ["a stall", "10 b stalled 2000 disk", {}, /leader, but some show other trouble\.$/],
  ["a sign of an unseen outage", "10 b exited; 20 c exited", {}, /too incomplete/],
  ["an unread part", calm, { sources: [{ ...file, warnings: ["binary"] }] }, /too incomplete/],
  [
    "an unread part keeps the length",
    timeOut,
    { sources: [{ ...file, warnings: ["binary"] }] },
    /for at least 0\.8 s/,
  ],
  [
    "so does a cut line elsewhere",
    timeOut,
    { sources: [{ ...file, cutLines: [{ line: 2 }] }] },
    /for at least 0\.8 s/,
  ],
  [
    "exits during an outage are no gap",
    `${timeOut}; 6000 b exited; 6001 c exited`,
    {},
    /for at least/,
  ],
  ["the chosen outage", twoOutages, {}, /^etcd: b had no leader/],
  ["the release of a restored member", timeOut, { reset }, /^etcd 3\.5\.1: these logs show more/],
])("title: %s", ([, timeline, history, expected]) => {
  expect(describeAnalysis(analyze(timeline, history), null).title).toMatch(expected);
});

test("the title takes only the number of the release before a reset", () => {
  const analysis = analyze(calm, { reset }, { version: "3.4.0-rc.1+git is safe" });
  expect(describeAnalysis(analysis, null).title).toMatch(/^etcd 3\.4\.0-rc\.1\+git: /);
});

test.for<[string, object, string]>([
  ["elections alone", {}, "warnings fixes lastFacts"],
  ["another problem", crash, "warnings lastFacts"],
  ["a reset", { reset }, ""],
])("sections about a lone candidate: %s", ([, history, expected]) => {
  const report = describeAnalysis(analyze(`${campaigns}; 40 a refused c lease`, history), null);
  const filled = (["warnings", "fixes", "lastFacts"] as const).filter(
    (name) => report[name].length > 0,
  );
  expect(filled.join(" ")).toBe(expected);
});

test("a report hides the directories of read and skipped files", () => {
  const sources = [{ ...file, file: "/home/me/a.log" }];
  const skipped = [{ file: "/home/me/b.log", reason: "empty", mayBeLog: true }];
  expect(describeAnalysis(analyze(calm, { sources, skipped }), null)).toMatchObject({
    files: ["a.log"],
    gaps: [{ text: "b.log: empty." }],
  });
});

test("outages are numbered only if there are several", () => {
  const list = (timeline: string) =>
    listNumberedOutages(describeAnalysis(analyze(timeline), null))
      .map(showWithLines)
      .join("\n");
  expect(list(timeOut)).toBe("");
  expect(list(twoOutages)).toMatch(
    /^1\. Undated: no stable leader.*\n2\. .*error\. \[9000 b failed\]$/,
  );
});

test.for<[string, string, object, RegExp]>([
  ["no outage", calm, {}, /^$/],
  [
    "the chosen outage and its circumstances",
    twoOutages,
    {},
    /^The leader, b, exited with an error\. The logs do not/,
  ],
  [
    "an outage that the title leaves out",
    twoOutages,
    crash,
    /^00:00:09: b had no leader.*\. The leader, b,/,
  ],
])("causes: %s", ([, timeline, history, expected]) => {
  const analysis = analyze(timeline, history);
  addTimestamps(analysis.logs);
  const texts = listCauses(describeAnalysis(analysis, null)).map(({ text }) => text);
  expect(texts.join(" ")).toMatch(expected);
});

function createMatch(seconds: number[], trace: object = {}) {
  const lines = seconds.map((second, position) => ({
    position,
    line: { timestamp: { ms: 1000 * second, utcOffsetMs: 0 } },
  }));
  return {
    kind: "found",
    segment: { members: [{ lines }] },
    model: { server: { version: "3.4" }, timers: { ...timers, source: "guess", tickMs: 200 } },
    trace: { steps: [], history: { matchedLines: 3, lines: [] }, ...trace },
  } as unknown as MatchResult;
}

test.for<[string, MatchResult, string]>([
  ["undated lines", createMatch([]), "The model reproduces 3 election log lines."],
  ["one second", createMatch([1, 1, 1]), "all 3 election log lines at 00:00:01."],
  ["several seconds", createMatch([1, 2, 3]), "from 00:00:01 to 00:00:03."],
  ["no election", { kind: "notSought" }, "The model was not searched"],
  ["an unsupported size", { kind: "unsupportedSize" }, "A trace needs 2 to 7 members."],
  ["a limit", { kind: "stopped" }, "reached its limit"],
  [
    "a line that no trace prints",
    {
      kind: "notFound",
      lines: 9,
      matchedLines: 4,
      blockingLine: createLine("vote"),
    } as MatchResult,
    "matches 4 of 9 election log lines. [vote]",
  ],
])("match: %s", ([, result, expected]) => {
  const all = result.kind === "found" ? result.segment.members[0]!.lines : [];
  const logs = { order: { all } } as unknown as Logs;
  expect(showWithLines(describeMatch(result, logs))).toContain(expected);
});

test("a trace settles which campaign a refusal answers", () => {
  const analysis = analyze(
    "10 a failed; 1000 c campaign 3; 2000 c campaign 4; 2000 a started 2; 2000 b refused c staleLog; 3000 b elected 5",
  );
  addTimestamps(analysis.logs);
  const lines = [
    { file: "b.log", line: 8, step: 0 },
    { file: "c.log", line: 6, step: 1 },
  ];
  const report = describeAnalysis(
    analysis,
    createMatch([], { history: { matchedLines: 2, lines } }),
  );
  expect(report.match).toMatchObject({
    result: "found",
    text: "The model reproduces 2 election log lines.",
  });
  expect(report.story.map((each) => `${each.time} ${showWithLines(each)}`)).toEqual([
    "00:00:01-02 c lost 1 election, in which b rejected its stale log. [1000 c campaign 3; 2000 b refused c staleLog]",
    "00:00:02 a started. [2000 a started 2]",
    "00:00:02 c campaigned once without winning. [2000 c campaign 4]",
    "00:00:03 b won term 5 in election round 2. [3000 b elected 5]",
  ]);
});

test("the timers and all faults of a trace are assumptions", () => {
  const steps = [
    ["c", "crash"],
    ["b", "isolate"],
    ["b", "isolate"],
    ["a", "lose"],
    ["a", "lose"],
  ].map(([member, kind]) => ({ member, action: { kind } }));
  const { assumed } = describeAnalysis(analyze(timeOut), createMatch([], { steps }));
  expect(assumed[0]).toBe("The election timeout is 2.0 s (a guess that fits the logs).");
  expect(assumed[2]).toContain("in which b and c could not be reached and 2 lost messages.");
});

test("a search without a trace assumes nothing", () => {
  expect(describeAnalysis(analyze(timeOut), { kind: "stopped" })).toMatchObject({
    match: { result: "stopped" },
    assumed: [],
  });
});

test.for<[string, string, string[]]>([
  [
    "an outage",
    timeOut,
    [
      "The cluster has 5 voters (a guess).",
      "The election timeout is 1.0 s (a guess based on etcd's defaults).",
    ],
  ],
  ["no outage", calm, []],
])("unstated size and timers: %s", ([, timeline, expected]) => {
  const analysis = analyze(timeline, {}, { timers: { ...timers, source: "defaults" } });
  const logs = { ...analysis.logs, clusterSize: { voters: 5, isStated: false } };
  expect(listAssumptions({ ...analysis, logs }, null)).toEqual(expected);
});

test.for(["beside an outage", "without one"])(
  "a warning %s cites the first and last campaign",
  (when) => {
    const analysis = analyze(campaigns);
    const warnings = listWarnings(
      when === "without one" ? { ...analysis, outage: null } : analysis,
      [],
    );
    expect(warnings.map(showWithLines).join()).toMatch(
      /at least 3 times.*\[10 c campaign 3; 30 c campaign 5\]$/,
    );
  },
);

test.for<[string, string, string[]]>([
  [
    "two losses of one link",
    "1000 b disconnected c; 2000 b connected c; 9000 b disconnected c",
    ["b lost contact with c at 00:00:01.", "b lost contact with c at 00:00:09."],
  ],
  [
    "losses of two links in turn",
    "1000 a disconnected c; 2000 a connected c; 9000 b disconnected c",
    ["a lost contact with c at 00:00:01.", "b lost contact with c at 00:00:09."],
  ],
  [
    "losses that overlap",
    "1000 a disconnected c; 2000 b disconnected c",
    ["a and b lost contact with c between 00:00:01 and 00:00:02."],
  ],
  [
    "a log that begins with a restart",
    "1000 b disconnected d; 3000 d started 2; 3100 b connected d",
    [],
  ],
  [
    "a restart long after the loss",
    "1000 b disconnected d; 30000 d started 2; 30100 b connected d",
    ["b lost contact with d at 00:00:01."],
  ],
])("warnings: %s", ([, timeline, expected]) => {
  const analysis = analyze(timeline);
  addTimestamps(analysis.logs);
  expect(listWarnings(analysis, []).map(({ text }) => text)).toEqual(expected);
});

test.for<[string, string, number[], string[]]>([
  ["a loss that has ended", calm, [1000], []],
  ["the last of a loss that lasts", calm, [1000, 8000, 9000], ["9000"]],
  ["the last beside an outage", timeOut, [1000, 6000], ["6000"]],
])("reports of an unknown writer: %s", ([, timeline, times, expected]) => {
  const unattributed = [...times, 7000].sort().map((ms) => ({
    ...createLine(String(ms)),
    timestamp: { ms, utcOffsetMs: 0 },
    event:
      ms === 7000
        ? { kind: "peerActive", peer: "d" }
        : { kind: "peerUnhealthy", peer: "d", isClosedByPeer: false },
  }));
  const analysis = analyze(timeline, { unattributed });
  addTimestamps(analysis.logs);
  expect(listWarnings(analysis, []).map(({ lines }) => lines[0]!.text)).toEqual(expected);
});

test.for<[string, boolean]>([
  [disrupt, true],
  [`${disrupt}; 6000 a elected 4`, false],
])("a fix need not wait for a leader that may never come: %s", ([timeline, expected]) => {
  const analysis = analyze(timeline);
  vi.spyOn(settings, "resolveSettings").mockReturnValue(analysis.settings);
  const { fixes, steps } = composeAdvice(analysis);
  expect(fixes.at(-1)!.includes("restart c with the change as soon as")).toBe(expected);
  expect(steps[0]!.includes("apply once there is a leader")).toBe(expected);
});

const obstructions = `${obstruct(2000, 3)}; ${obstruct(3000, 4)}; 4000 a elected 5`;
const runWith = (byName: Record<string, object>) => ({
  processes: Object.entries(byName).map(([name, own]) => ({ name, settings: own })),
});

test.for<[string, string, object, RegExp]>([
  ["a release with the flag", disrupt, { version: "3.4" }, /Set --pre-vote on every member\. If/],
  ["one that may have it", disrupt, { version: "3.3-3.4" }, /needs etcd 3\.4 or later\. If/],
  [
    "one without it",
    disrupt,
    { version: "3.3" },
    /needs an upgrade: it is the default since etcd 3\.5\. Begin only when the cluster has a leader again\..* Upgrade one .* wait until.* stale reads/,
  ],
  ["it may have followed a newer leader", "10 a deposed 2→8 d; 20 a follows 8 b", {}, /^$/],
  ["repeated obstructions", `10 a exited; ${obstructions}`, {}, /^Enable PreVote/],
  ["the same after a step-down", `10 a lostQuorum 2; ${obstructions}`, {}, /^$/],
  ["a slow disk that was over", "3000 b stalled 1200 disk; 5000 a lostQuorum 2", {}, /^$/],
  ["the same after a lost quorum", `10 a exited; 20 b exited; ${obstructions}`, {}, /^$/],
  [
    "only another has PreVote",
    disrupt,
    runWith({ a: { preVote: true }, c: { preVote: null } }),
    /already enabled on a\. Make sure that every other member has --pre-vote.* Skip those that have it/,
  ],
  [
    "one of two disruptors has it",
    `${disrupt}; 5500 a elected 4; 6000 b connected a; 6005 a deposed 4→5 b; 6100 a elected 6; 6200 a deposed 6→7 b; 6300 a elected 8`,
    runWith({ c: { preVote: true } }),
    /already enabled on c\. Make sure that every other member has --pre-vote/,
  ],
  [
    "obstructions after a slow disk",
    `4 c stalled 1000 disk; 5 b stalled 2000 disk; 10 a lostQuorum 2; ${obstructions}`,
    {},
    /^Find out why b [^]*without PreVote\.$/,
  ],
  [
    "a slow disk during a disruption",
    `${disrupt}; 7000 a stalled 1000 disk; 7500 a elected 4`,
    {},
    /^Find out why a .* Enable PreVote/,
  ],
  [
    "that of a follower without which a dead leader has no successor",
    "10 a exited; 1500 c campaign 3; 3000 b stalled 2500 disk; 3500 c elected 3",
    {},
    /^Find out why b [^]*without PreVote\.$/,
  ],
  [
    "that of a bystander",
    `${disrupt}; 7000 b stalled 1000 disk; 7500 a elected 4`,
    {},
    /^Enable PreVote/,
  ],
])("advice on PreVote: %s", ([, timeline, latest, expected]) => {
  const analysis = analyze(timeline, {}, latest);
  vi.spyOn(settings, "resolveSettings").mockReturnValue(analysis.settings);
  const { fixes, steps } = composeAdvice(analysis);
  expect([...fixes, ...steps].join(" ")).toMatch(expected);
});

test.for<[string, string[], number | null, boolean]>([
  ["one of two differences", ["mixedPreVote", "unequalTimers"], 2000, true],
  ["no part in the outage", ["mixedPreVote"], 2000, false],
  ["a timeout that is no longer stated", ["unequalTimers"], null, false],
])("advice on unequal timers: %s", ([, kinds, electionMs, expected]) => {
  const analysis = analyze(timeOut, {}, runWith({ a: { electionMs: 1000 }, b: { electionMs } }));
  vi.spyOn(settings, "resolveSettings").mockReturnValue(analysis.settings);
  const differences = kinds.map((kind) => ({ kind }) as settings.SettingDifference);
  expect(composeAdvice({ ...analysis, differences }).fixes.length > 0).toBe(expected);
});

test("a disruption before a reset gets no advice", () => {
  expect(composeAdvice(analyze(disrupt, { reset }))).toEqual({ fixes: [], steps: [] });
});

const start = { parsed: { kind: "newRaft" } };
const findLeader = { parsed: { kind: "electedLeader", source: "node" } };
const remove = (member: string | null) => ({
  source: "server",
  event: { kind: "removed", member },
});

/** Returns a history with the log of a, in which each line has its index as its text. */
function logAtA(...contents: object[]) {
  const lines = contents.map((each, order) => ({
    ...createLine(String(order)),
    order,
    process: order,
    ...each,
  }));
  const [raft, server] = ["parsed", "event"].map((key) => lines.filter((line) => key in line));
  return {
    members: [{ id: "a", name: "a", raft, server, processes: lines.map(() => ({ end: null })) }],
  };
}

test.for<[string, object, RegExp]>([
  [
    "a reset, and the line that it contradicts",
    { reset: { ...reset, earlier: createLine("old") } },
    /\[restore; old\]$/,
  ],
  [
    "problems in several files",
    {
      sources: [
        ...crash.sources,
        { problems: [problem("exit", "bad WAL"), problem("warning", "full")] },
      ],
    },
    /^etcd exited: "bad WAL" \[bad WAL; bad WAL\] etcd warned: "full" \[full\]$/,
  ],
  [
    "a removal that is logged twice",
    logAtA(remove("b"), remove("b")),
    /^b was removed from the cluster\. \[0\]$/,
  ],
  [
    "a removal between a leader and a restart",
    logAtA(start, findLeader, remove("b"), start),
    /^b was removed/,
  ],
  [
    "a replay after other lines",
    logAtA(
      findLeader,
      start,
      { parsed: { kind: "switchedConfiguration" } },
      remove("b"),
      findLeader,
    ),
    /^$/,
  ],
  ["its own removal is no replay", logAtA(start, remove(null)), /^a was removed/],
])("unexplained: %s", ([, history, expected]) => {
  vi.spyOn(invariants, "findInvariantViolationsInLogs").mockReturnValue({
    violations: [],
    unknownReason: null,
  });
  const { logs } = analyze(calm, history);
  expect(
    listUnexplained({ logs, outages: [{ fullDiskExits: [] } as unknown as ExplainedOutage] }, [])
      .map(showWithLines)
      .join(" "),
  ).toMatch(expected);
});

test.for<[string, string[], string[], string[]]>([
  [
    "only the first violation is quoted",
    ["Two leaders.", "Two votes."],
    ["These lines conflict with Raft: Two leaders. [proof]"],
    [],
  ],
  ["a doubt asks for lines, and does not refer to a repair", [], [], ["It is undecided. []"]],
])("conflicts: %s", ([, messages, unexplained, gaps]) => {
  const violations = messages.map((message) => ({
    message,
    lines: [{ line: createLine("proof") }],
  }));
  vi.spyOn(invariants, "findInvariantViolationsInLogs").mockReturnValue({
    violations,
    unknownReason: "It is undecided",
  } as never);
  const report = describeAnalysis(analyze(calm), null);
  expect(report.unexplained.map(showWithLines)).toEqual(unexplained);
  expect(report.gaps.map(showWithLines)).toEqual(gaps);
});
