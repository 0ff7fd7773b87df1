import { readFileSync } from "node:fs";

import { omit, range } from "es-toolkit";
import { expect, test } from "vitest";

import { runReplayCommand } from "#checker/cli/commands/replay.ts";
import { readTraceFile } from "#checker/cli/commands/trace-input.ts";
import { verifyTrace } from "#checker/library/replay/verify.ts";
import { formatCounterexampleTable } from "#checker/model-check/methods/counterexample-table.ts";
import { slowTest } from "#test/support/suite.ts";
import type { Trace } from "#traces/format/documents.ts";
import { formatCounterexample, withEvents } from "#traces/render/counterexample.ts";
import { buildTraceTimeline } from "#traces/render/from-trace.ts";
import { renderTracePage } from "#checker/model-check/playground/page.ts";
import { summarizeStepRanges } from "#traces/render/summarize.ts";
import { formatLog, formatValue } from "#traces/render/values.ts";
import { getTraceTimeline } from "#traces/render/trace-page.ts";
import { incidentTrace } from "#test/checker/model-check/playground/traces.ts";
import { findViolation } from "./counterexamples.ts";
import { findCounterexample } from "./traces.ts";

const path = "traces/examples/livelock.trace.json";
const livelock = readTraceFile(path);

test("a livelock is told up to the end of its cycle, with the terms of the incident", () => {
  expect(formatCounterexample(livelock).join("\n")).toMatchInlineSnapshot(`
    "Initial state
          mn-0: follower, term 151
          mn-1: follower, term 152
          sn-2: leader, term 151

    Events
       1  0.3 s  sn-2 receives mn-1's reply of term 152, steps down, and mistakes
                 mn-1 for the leader.
                   sn-2: follower, term 152
       2  0.3 s  mn-1 campaigns; mn-0 and sn-2 ignore it (leader lease not expired).
                   mn-1: candidate, term 153
       3  1.8 s  mn-0 campaigns, and is elected by sn-2.
                   mn-0: leader, term 152
       4  1.8 s  mn-0 receives mn-1's reply of term 153, steps down, and mistakes
                 mn-1 for the leader.
                   mn-0: follower, term 153
       5  1.8 s  mn-1 campaigns; mn-0 and sn-2 ignore it (leader lease not expired).
                   mn-1: candidate, term 154
       6  3.3 s  sn-2 campaigns, and is elected by mn-0.
                   sn-2: leader, term 153
       7  3.3 s  sn-2 receives mn-1's reply of term 154, steps down, and mistakes
                 mn-1 for the leader.
                   sn-2: follower, term 154
       8  3.3 s  mn-1 campaigns; mn-0 and sn-2 ignore it (leader lease not expired).
                   mn-1: candidate, term 155
       9  4.8 s  mn-0 campaigns, and is elected by sn-2.
                   mn-0: leader, term 154
      10  4.8 s  mn-0 receives mn-1's reply of term 155, steps down, and mistakes
                 mn-1 for the leader.
                   mn-0: follower, term 155
      11  4.8 s  mn-1 campaigns; mn-0 and sn-2 ignore it (leader lease not expired).
                   mn-1: candidate, term 156
      12  6.3 s  sn-2 campaigns, and is elected by mn-0.
                   sn-2: leader, term 155
    ----         The cycle begins here.
      13  6.3 s  sn-2 receives mn-1's reply of term 156, steps down, and mistakes
                 mn-1 for the leader.
                   sn-2: follower, term 156
      14  6.3 s  mn-1 campaigns; mn-0 and sn-2 ignore it (leader lease not expired).
                   mn-1: candidate, term 157
      15  7.8 s  mn-0 campaigns, and is elected by sn-2.
                   mn-0: leader, term 156
      16  7.8 s  mn-0 receives mn-1's reply of term 157, steps down, and mistakes
                 mn-1 for the leader.
                   mn-0: follower, term 157
      17  7.8 s  mn-1 campaigns; mn-0 and sn-2 ignore it (leader lease not expired).
                   mn-1: candidate, term 158
      18  9.3 s  sn-2 campaigns, and is elected by mn-0.
                   sn-2: leader, term 157
                 VIOLATION: events 13 to 18 repeat forever. Each repetition takes
                 3.0 s and adds 2 terms."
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
  expect(formatCounterexample(trace).join()).toMatch(/repeats? forever.*adds[ ,]+1[ ,]+term/);
});

test("the table shows votes only if the property is about them", () => {
  const claim = { ...livelock.claim, property: "ElectionSafety" };
  expect(formatCounterexample(livelock).join()).not.toContain("voted for");
  expect(formatCounterexample({ ...livelock, claim }).join()).toContain("voted for sn-2");
});

slowTest(
  "a violation is marked at its event, and refers to the event that it contradicts",
  async () => {
    const trace = await findViolation("mutant:minority-quorum bootstrap", "ElectionSafety");
    const elections = withEvents(trace).events.filter(({ kind }) => kind === "elected");
    const [first, second] = elections.slice(-2);
    const table = formatCounterexampleTable(trace).join(" ").replaceAll(/\s+/g, " ");
    expect(table).toContain(
      `VIOLATION: ${second!.member} leads term ${second!.term}. ` +
        `This contradicts event ${first!.number}, where ${first!.member} leads term ${second!.term}.`,
    );
  },
);

test("replay prints the table", () => {
  const lines: string[] = [];
  runReplayCommand(path, (line) => lines.push(line));
  expect(lines.join("\n").endsWith(formatCounterexample(livelock).join("\n"))).toBe(true);
});

test.for([
  [{ differences: [{ field: "timeout", value: "5", base: "7" }] }, "timeout is 5 (base: 7)", "5 7"],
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
  const table = formatCounterexample(trace).join(" ").replaceAll(/\s+/g, " ");
  expect([table.includes("votes is "), table.includes("timeout is 5")]).toEqual([isShown, true]);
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
] as const)("a differing step shows the custom state %j in full", ([fields, expected]) => {
  const trace = structuredClone(livelock);
  const [step] = trace.steps;
  Object.assign(trace.initial.members[step!.member]!, fields);
  Object.assign(step!, { differs: ["timeout"] });
  const table = formatCounterexample(trace).join(" ").replaceAll(/\s+/g, " ");
  expect(table).toContain(`custom state was ${expected}`);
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
  expect(table).toMatch(/mn-1: [^:]*last index 2602517;\s+commit index 2602517/);
});
