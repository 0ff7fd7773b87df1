import { readFileSync } from "node:fs";

import { omit, range } from "es-toolkit";
import { expect, test } from "vitest";

import { runReplayCommand } from "#checker/cli/commands/replay.ts";
import { readTraceFile } from "#checker/cli/commands/trace-input.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatCounterexample, withEvents } from "#traces/render/counterexample.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { renderTracePage } from "#checker/playground/page.ts";
import { summarizeStepRanges } from "#traces/render/summarize.ts";
import { formatLog, formatValue } from "#traces/render/values.ts";
import { getTraceTimeline } from "#traces/render/html/page-data.ts";
import { findCounterexample } from "./traces.ts";

const path = "traces/examples/livelock.trace.json";
const livelock = readTraceFile(path);

test("a livelock is told from its first lap, with the terms of the incident", () => {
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
    ----         events 2 to 7 repeat forever, every 3.0 s, 2 terms higher
      Cells show role (Follower, Candidate, Leader) and term. A dot means no change.
      (lease) means that a member believes that it still has a leader."
  `);
});

test("the file has every event, and all after the first lap repeat it", () => {
  const events = withEvents(livelock).events!;
  expect(events.map(({ number }) => number)).toEqual(range(1, events.length + 1));
  expect(events.filter(({ repeats }) => repeats).map(({ number }) => number)).toEqual(range(2, 8));
  for (const { stepNumber, steps } of events) expect(steps.at(-1)).toBe(stepNumber - 1);

  const elections = livelock.steps.filter(({ changes }) => changes.leader?.[1]);
  expect(events.filter(({ text }) => text.includes("is elected"))).toHaveLength(elections.length);
  // The trace may end within its last event.
  for (const i of range(7, events.length - 1)) {
    const { text, timeMs } = events[i - 6]!;
    expect(events[i]).toMatchObject({ text, timeMs: timeMs! + 3000 });
  }
});

test("an event that does not recur at the pace of the cycle is not part of the lap", () => {
  const end = withEvents(livelock).events![3]!.stepNumber;
  const steps = livelock.steps.map((step) =>
    step.index < end ? { ...step, timeMs: step.timeMs! / 2 } : step,
  );
  expect(formatCounterexample({ ...livelock, steps }).join()).toContain(
    "events 5 to 10 repeat forever",
  );
});

test("replay counts the steps of the file's cycle from 1", () => {
  const { start, end } = livelock.claim.cycle!;
  const lines: string[] = [];
  runReplayCommand(path, (line) => lines.push(line));
  expect(lines[0]).toContain(`cycle of steps ${start + 1} to ${end}`);
});

test("a page marks the lap that the screen tells", async () => {
  const starts = withEvents(livelock).events!.map(({ steps }) => steps[0]!);
  const [start, end] = [starts[1]!, starts[7]!];
  expect(end).toBeLessThan(livelock.claim.cycle!.start);
  expect(getTraceTimeline(livelock).loop).toStrictEqual({ from: start, length: end - start });
  expect(await renderTracePage(livelock)).toContain(`steps ${start + 1} to ${end} repeat forever`);
});

test("a cycle that ends within a campaign shows that campaign", async () => {
  const trace = await findCounterexample("etcd-3.1.4+no-lease", "EventuallyStableLeader");
  const repeated = withEvents(trace).events!.filter(({ repeats }) => repeats);
  expect(repeated.map(({ text }) => text).join()).toContain("mn-1 campaigns");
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

test("a row says so if a member grants a vote that its state does not record", () => {
  const step = livelock.steps.find(({ sent }) =>
    sent.some(({ type, reject }) => type === "MsgVoteResp" && !reject),
  )!;
  const members = { [step.member]: omit(step.changes.members[step.member]!, ["vote"]) };
  const steps = livelock.steps.with(step.index, { ...step, changes: { ...step.changes, members } });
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
    steps: livelock.steps.with(step.index, { ...step, action }),
  });
  expect(steps[step.index]!.description).toMatch(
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
