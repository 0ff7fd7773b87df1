import { readFileSync } from "node:fs";

import { omit, range } from "es-toolkit";
import { expect, test } from "vitest";

import { runReplayCommand } from "#checker/cli/commands/replay.ts";
import { readTraceFile } from "#checker/cli/commands/trace-input.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { slowTest } from "#test/support/suite.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatCounterexample, withEvents } from "#traces/render/counterexample.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { summarizeStepRanges } from "#traces/render/summarize.ts";
import { formatLog, formatValue } from "#traces/render/values.ts";
import { getTraceTimeline } from "#traces/render/trace-page.ts";
import { incidentTrace } from "#test/checker/model-check/playground/traces.ts";
import { findCounterexample } from "./traces.ts";

const path = "traces/examples/livelock.trace.json";
const livelock = readTraceFile(path);

test("a livelock is told up to the end of its cycle, with the terms of the incident", () => {
  expect(formatCounterexample(livelock).join("\n")).toMatchInlineSnapshot(`
    "   # time/s                                                  mn-0   mn-1   sn-2
       0    0.0  start                                           F 151  F 152  L 151
       1    0.3  mn-1's reply deposes sn-2, which mistakes mn-1  .      .      F 152
                   for the leader
       2    0.3  mn-1 campaigns; mn-0 and sn-2 ignore it         .      C 153  .
                   (lease)
       3    1.8  mn-0 campaigns, and is elected by sn-2          L 152  .      .
       4    1.8  mn-1's reply deposes mn-0, which mistakes mn-1  F 153  .      .
                   for the leader
       5    1.8  mn-1 campaigns; mn-0 and sn-2 ignore it         .      C 154  .
                   (lease)
       6    3.3  sn-2 campaigns, and is elected by mn-0          .      .      L 153
       7    3.3  mn-1's reply deposes sn-2, which mistakes mn-1  .      .      F 154
                   for the leader
       8    3.3  mn-1 campaigns; mn-0 and sn-2 ignore it         .      C 155  .
                   (lease)
       9    4.8  mn-0 campaigns, and is elected by sn-2          L 154  .      .
      10    4.8  mn-1's reply deposes mn-0, which mistakes mn-1  F 155  .      .
                   for the leader
      11    4.8  mn-1 campaigns; mn-0 and sn-2 ignore it         .      C 156  .
                   (lease)
      12    6.3  sn-2 campaigns, and is elected by mn-0          .      .      L 155
    ----         the cycle begins
      13    6.3  mn-1's reply deposes sn-2, which mistakes mn-1  .      .      F 156
                   for the leader
      14    6.3  mn-1 campaigns; mn-0 and sn-2 ignore it         .      C 157  .
                   (lease)
      15    7.8  mn-0 campaigns, and is elected by sn-2          L 156  .      .
      16    7.8  mn-1's reply deposes mn-0, which mistakes mn-1  F 157  .      .
                   for the leader
      17    7.8  mn-1 campaigns; mn-0 and sn-2 ignore it         .      C 158  .
                   (lease)
      18    9.3  sn-2 campaigns, and is elected by mn-0          .      .      L 157
    ----         events 13 to 18 repeat forever, every 3.0 s, 2 terms higher
      Cells show role (Follower, Candidate, Leader) and term. A dot means no change.
      (lease) means that a member believes that it still has a leader."
  `);
});

slowTest("the file, the screen, the page and replay name the same cycle", async () => {
  const { firstStep, lastStep } = livelock.claim.cycle!;
  expect(lastStep).toBe(livelock.steps.at(-1)!.number);
  const { events } = withEvents(livelock);
  for (const { steps, repeats } of events)
    for (const step of steps) expect(step >= firstStep).toBe(repeats);

  const repeated = events.filter(({ repeats }) => repeats).map(({ number }) => number);
  const lines: string[] = [];
  runReplayCommand(path, (line) => lines.push(line));
  const cycle = `cycle of steps ${firstStep} to ${lastStep}`;
  expect(lines[0]).toContain(cycle);
  const [table, page] = [formatCounterexample(livelock).join(), await renderTracePage(livelock)];
  expect(page).toContain(cycle);
  expect(table).not.toMatch(/steps? \d/);
  for (const text of [table, page]) {
    expect(text).toContain(`events ${repeated[0]} to ${repeated.at(-1)} repeat forever`);
  }
  expect(getTraceTimeline(livelock).cycleStart).toBe(firstStep - 1);
});

slowTest("no earlier lap of a livelock is confirmed, unless it begins within an election", () => {
  const { firstStep, lastStep } = livelock.claim.cycle!;
  const isConfirmed = (shift: number) =>
    verifyTrace({
      ...livelock,
      claim: {
        ...livelock.claim,
        cycle: { firstStep: firstStep - shift, lastStep: lastStep - shift },
      },
      steps: livelock.steps.slice(0, lastStep - shift),
    }).ok;
  // An election takes four steps, and a state that recurs has a successor that does.
  expect([0, 4].map(isConfirmed)).toEqual([true, false]);
});

test("an event has the same number and steps in the file and on the page", async () => {
  const { events } = withEvents(livelock);
  expect(events.map(({ number }) => number)).toEqual(range(1, events.length + 1));
  expect(events[2]).toEqual({
    number: 3,
    timeMs: 1800,
    kind: "elected",
    member: "mn-0",
    term: 152,
    text: "mn-0 campaigns, and is elected by sn-2",
    steps: [22, 23, 24, 25],
    repeats: false,
  });
  expect(await renderTracePage(livelock)).toMatch(/>steps 22–\d+<\/span><span[^>]*>Event 3</);
});

test("the events of the kinds elected and deposed are the changes of leader", () => {
  const select = (kind: string) =>
    withEvents(livelock)
      .events.filter((event) => event.kind === kind)
      .map(({ member, term }) => [member, term]);
  const listChanges = (side: 0 | 1) =>
    livelock.steps
      .filter(({ changes }) => changes.leader?.[side])
      .map(({ member, members }) => [member, members[member]!.term]);
  expect(select("deposed")).toEqual(listChanges(0));
  expect(select("elected")).toEqual(listChanges(1));
});

slowTest("a cycle has whole campaigns", async () => {
  const trace = await findCounterexample("etcd-3.1.4+no-lease", "EventuallyStableLeader");
  const repeated = withEvents(trace).events.filter(({ repeats }) => repeats);
  expect(repeated.map(({ text }) => text).join()).toContain("mn-1 campaigns");
  expect(repeated.map(({ kind }) => kind)).not.toContain("voteRefused");
  expect(formatCounterexample(trace).join()).toMatch(/repeats? forever.*1 term higher/);
});

test("the legend says what a cell holds", () => {
  const claim = { ...livelock.claim, property: "ElectionSafety" };
  expect(formatCounterexample(livelock).join()).toMatch(/Cells show role.* and term/);
  expect(formatCounterexample({ ...livelock, claim }).join()).toMatch(/role.*, term and vote/);
});

test("replay prints the table", () => {
  const lines: string[] = [];
  runReplayCommand(path, (line) => lines.push(line));
  expect(lines.join("\n").endsWith(formatCounterexample(livelock).join("\n"))).toBe(true);
});

test.for([
  [{ differences: [{ field: "timeout", value: "5", base: "7" }] }, "timeout: 5 (base: 7)", "5 7"],
  [{}, "timeout differs from the base", "differs ?"],
] as const)("the table and the page show the difference %j", async ([values, expected, cells]) => {
  const step = { ...livelock.steps[0]!, differs: ["timeout"], ...values };
  const trace = { ...livelock, steps: livelock.steps.with(0, step) };
  expect(formatCounterexample(trace).join("\n")).toContain(expected);
  const [rows, panel] = (await renderTracePage(trace)).split('class="panel"');
  const shows = (html: string) =>
    html.replaceAll(/(<[^>]*>)+/g, " ").includes(`election timeout ${cells}`);
  expect([shows(rows!), shows(panel!)]).toStrictEqual([false, true]);
});

test.for([
  ["[{from a, granted}]", false],
  ["[{from a, granted}, {from b, granted}]", true],
] as const)("in a cycle, the votes %s get a row only if the grants differ", ([value, isShown]) => {
  const differences = [
    { field: "votes", value, base: "[{from a, granted}, {from b}]" },
    { field: "timeout", value: "5", base: "7" },
  ];
  const position = livelock.claim.cycle!.firstStep;
  const step = { ...livelock.steps[position]!, differs: ["votes", "timeout"], differences };
  const trace = { ...livelock, steps: livelock.steps.with(position, step) };
  const table = formatCounterexample(trace).join("\n");
  expect([table.includes("votes: "), table.includes("timeout: 5")]).toEqual([isShown, true]);
});

test("a row says so if a member grants a vote that its state does not record", () => {
  const step = livelock.steps.find(({ sent }) =>
    sent.some(({ type, reject }) => type === "MsgVoteResp" && !reject),
  )!;
  const members = { [step.member]: omit(step.changes.members[step.member]!, ["vote"]) };
  const steps = livelock.steps.with(step.number - 1, {
    ...step,
    changes: { ...step.changes, members },
  });
  const tell = (trace: Trace) =>
    summarizeStepRanges(buildTraceTimeline(trace))
      .map(({ description }) => description)
      .join();
  expect(tell({ ...livelock, steps })).toMatch(/votes for \S+ without recording the vote/);
  expect(tell(livelock)).not.toMatch(/without recording/);
});

test("a row says so if a member wins with a vote of another term", () => {
  const step = livelock.steps.find(({ changes }) => changes.leader?.[1])!;
  expect.assert(step.action.kind === "deliver");
  const action = { ...step.action, message: { ...step.action.message, term: 1 } };
  const { steps } = buildTraceTimeline({
    ...livelock,
    steps: livelock.steps.with(step.number - 1, { ...step, action }),
  });
  expect(steps[step.number - 1]!.description).toMatch(
    /is elected without another member's vote for term 152/,
  );
});

test("a log shows its snapshot, its changes and its commit index", () => {
  const change = { kind: "remove", member: "mn-0" } as const;
  const log = {
    base: { term: 1, last: 1 },
    runs: [
      { term: 1, last: 3, change },
      { term: 2, last: 9 },
    ],
  };
  expect([undefined, 0, 3, 4, 10].map((commit) => formatLog(log, commit))).toStrictEqual([
    "s 1 1c (2x6)",
    "|s 1 1c (2x6)",
    "s 1 1c|(2x6)",
    "s 1 1c 2|(2x5)",
    "s 1 1c (2x6) ?|",
  ]);
});

test.for([
  [{ own: { hasTimer: false, debt: 0 } }, "{hasTimer false, debt 0}"],
  [
    { own: { debt: 1 }, undrawn: [1, 2, 3].map((debt) => ({ timeout: 4 + debt, own: { debt } })) },
    "{debt 1 to 3} (not yet drawn)",
  ],
] as const)("a differing step shows the own state %j in full", ([fields, expected]) => {
  const trace = structuredClone(livelock);
  const [step] = trace.steps;
  Object.assign(trace.initial.members[step!.member]!, fields);
  Object.assign(step!, { differs: ["timeout"] });
  const table = formatCounterexample(trace).join(" ").replaceAll(/\s+/g, " ");
  expect(table).toContain(`own state was ${expected}`);
});

test("a module's values cannot control the terminal", () => {
  expect(formatValue({ "a\u001b": "b\n" })).toBe("{a  b }");
});

test("the page of a matching trace quotes each line of the log with its number and time", async () => {
  const log = readFileSync("traces/examples/incident.txt", "utf8").split("\n");
  const html = await renderTracePage(readTraceFile("traces/examples/incident.trace.json"));
  const [page = ""] = html.split('class="panel"');
  expect(page).toMatch(
    /Counterexample: [^]*125 of 125 election lines match[^]*9 election rounds, and exceeds ElectionRounds:8 at step 165/,
  );
  expect(page).not.toMatch(/violates/);
  const quotes = [...page.matchAll(/incident\.txt:(\d+)<\/span><code title="([^"]+)">(\S+) /g)];
  expect(page).toMatch(
    />mn-0 \[logterm: 151, index: 2603551, vote: sn-2\] ignored MsgVote from mn-1 \[logterm: 151, index: 2602517\] at term 151: lease is not expired/,
  );
  expect(quotes).toHaveLength(125);
  for (const [, line, text, member] of quotes)
    for (const part of [member!, text!]) expect(log[Number(line) - 1]!, line).toContain(part);
  const times = [...page.matchAll(/"log-time">(\S+) on <.*?>(.*?)'s<.*?incident\.txt:(\d+)/g)];
  expect(times.length).toBeGreaterThan(9);
  for (const [, time, member, line] of times)
    expect(log[Number(line) - 1]!, line).toContain(`${time} ${member}`);
});

test("a log that is too long to list shows its last entry and its commit index", () => {
  const claim = { kind: "counterexample", property: "Own", step: 1 } as const;
  const table = formatCounterexample({ ...incidentTrace, claim }).join("\n");
  expect(table).toMatch(/151@2603551 +\d+@2602517 +151@2603551\n +commit 2603551 +commit 2602517/);
  expect(table).not.toContain("x1034");
});
