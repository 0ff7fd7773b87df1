/** Tests the timeline of the logs, which the report draws and logs.html lists. */

import { readFileSync } from "node:fs";

import { expect, test } from "vitest";

import { analyzeLogHistory } from "#checker/incident/diagnosis/analysis.ts";
import {
  buildLogTimeline,
  findStepForLogLine,
  type LogTimeline,
} from "#checker/incident/render/from-logs.ts";
import { readArchive } from "#test/checker/incident/diagnosis/samples.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

const incident = readFileSync("traces/examples/incident.txt", "utf8");

async function analyze(...texts: readonly string[]) {
  const files = texts.map((text, i) => ({ name: `${"ab"[i]}.log`, text }));
  return analyzeLogHistory(await readLogHistoryOrThrow(...files));
}

const buildTimeline = async (...files: readonly string[][]) =>
  buildLogTimeline(await analyze(...files.map((lines) => lines.join("\n"))));

const election = [
  "Jan 10 10:00:00 a etcd[10]: aaaa1111 is starting a new election at term 4",
  "Jan 10 10:00:00 a etcd[10]: aaaa1111 became candidate at term 5",
  "Jan 10 10:00:00 a etcd[10]: aaaa1111 received MsgVoteResp from bbbb2222 at term 5",
  "Jan 10 10:00:00 a etcd[10]: aaaa1111 became leader at term 5",
];

test("has every Raft line once, in the order of its member's log", async () => {
  const logs = await analyze(incident);
  const { steps } = buildLogTimeline(logs);
  for (const { name, raft } of logs.history.members) {
    const expected = raft.map(({ location }) => location.line);
    const listed = steps.filter(({ member, line }) => member === name && expected.includes(line));
    expect(listed.map(({ line }) => line)).toEqual(expected);
  }
});

test("marks the same elections, campaigns and step-downs as the analysis", async () => {
  const logs = await analyze(incident);
  const marked = buildLogTimeline(logs).steps.flatMap(({ events }) => events);
  for (const kind of ["elected", "deposed", "campaign"] as const) {
    const count = (events: readonly { kind: string }[]) =>
      events.filter((event) => event.kind === kind).length;
    expect(count(marked), kind).toBe(count(logs.electionEvents));
    expect(count(marked), kind).toBeGreaterThan(2);
  }
});

test("draws no member in a term before the first campaign in it", async () => {
  const { steps } = buildLogTimeline(await analyze(incident));
  for (const term of [153, 154, 155, 156, 157, 158, 159]) {
    const inTerm = steps.filter(({ member, after }) => after.get(member)?.term === term);
    const campaign = inTerm.find(({ message }) => message.includes("became candidate"))!;
    expect(Math.min(...inTerm.map(({ timeMs }) => timeMs!))).toBe(campaign.timeMs);
  }
});

test("draws the first step-down 13 s before the last election, as the logs have it", async () => {
  const { steps } = buildLogTimeline(await analyze(incident));
  const listTimes = (kind: string) =>
    steps.filter(({ events }) => events[0]?.kind === kind).map(({ timeMs }) => timeMs!);
  expect(listTimes("elected").at(-1)! - listTimes("deposed")[0]!).toBe(13_000);
});

test("ends with the incident's last leader", async () => {
  const { steps } = buildLogTimeline(await analyze(incident));
  const { after } = steps.findLast(({ message }) => message.includes("became leader"))!;
  expect(Object.fromEntries(after)).toMatchObject({
    "mn-0": { role: "leader", term: 159 },
    "sn-2": { role: "follower", term: 159 },
  });
});

test("a follower shows a leader whose own log is missing", async () => {
  const { steps } = await buildTimeline([
    "Jan 10 10:00:00 a etcd[10]: aaaa1111 became follower at term 6",
    "Jan 10 10:00:00 a etcd[10]: raft.node: aaaa1111 elected leader bbbb2222 at term 6",
  ]);
  expect(steps.at(-1)!.after.get("bbbb2222")).toEqual({ role: "leader", term: 6 });
});

test("a role ends with its term, even if the line that ends it is missing", async () => {
  const { steps } = await buildTimeline([
    ...election,
    "Jan 10 10:00:09 a etcd[10]: aaaa1111 [term: 7] ignored a MsgApp message with lower term from bbbb2222 [term: 6]",
  ]);
  const { member, after } = steps.at(-1)!;
  expect(after.get(member)).toEqual({ term: 7 });
});

test("a member is down from its exit to its restart, and not before its last line", async () => {
  const { steps } = await buildTimeline(
    [...election, "-- Reboot --", "Jan 10 12:01:00 a etcd[11]: aaaa1111 became follower at term 5"],
    [
      "Jan 10 10:00:00 b etcd[10]: bbbb2222 became follower at term 5",
      "Jan 10 10:00:01 b etcd[10]: received terminated signal, shutting down...",
    ],
  );
  const rebooted = steps.filter(({ file, message }) => file === "a.log" && /term/.test(message));
  expect(rebooted.map(({ member, after }) => after.get(member)!.up !== false)).toEqual(
    Array(5).fill(true),
  );
  const stopped = steps.find(({ file }) => file === "b.log")!.member;
  expect(steps.at(-1)!.after.get(stopped)).toEqual({ up: false });
});

test("the first line of a log that begins later says nothing about the start", async () => {
  const { initial } = await buildTimeline(election, [
    "Jan 10 11:00:00 c etcd[10]: cccc3333 [term 9] received MsgTimeoutNow from aaaa1111 and starts an election to get leadership.",
  ]);
  expect([...initial.values()].flatMap(({ term }) => term ?? [])).toEqual([4]);
});

extendedTest("long logs are cut around the time in focus", async () => {
  const lines = Array.from({ length: 25_000 }, (_, i) => {
    const time = new Date(Date.UTC(2026, 0, 1, 0, 0, i)).toISOString().slice(11, 19);
    return `Jan 10 ${time} a etcd[10]: aaaa1111 became follower at term ${i + 2}`;
  });
  const logs = await analyze(lines.join("\n"));
  const timeline = buildLogTimeline(logs, logs.order.all[12_000]!.timeMs);
  expect(timeline.steps).toHaveLength(10_000);
  expect(timeline.steps[timeline.focus]!.line).toBe(12_001);
  // A citation beyond the end leads to the last line that is listed.
  expect(findStepForLogLine(timeline, { file: "a.log", line: 24_000 })).toBe(9999);
});

/** Reads the text of each line by itself, without the parser, and returns those that contradict their state. */
function findContradictions({ steps }: LogTimeline) {
  const stated = steps.flatMap((step) => {
    const [, role, term] =
      /became (leader|follower|candidate) at term (\d+)/.exec(step.message) ?? [];
    return role === undefined ? [] : { step, role, term: Number(term) };
  });
  const wrong = stated.filter(({ step, role, term }) => {
    const state = step.after.get(step.member)!;
    // A member that shuts down can still log a change of role.
    return state.up !== false && (state.role !== role || state.term !== term);
  });
  return { compared: stated.length, wrong: wrong.map(({ step }) => `${step.file}:${step.line}`) };
}

slowTest("no line of a recording contradicts the role and term beside it", async () => {
  let total = 0;
  for (const { name, logs } of ["causes", "current", "operations"].flatMap(readArchive)) {
    const timeline = buildLogTimeline(analyzeLogHistory(await readLogHistoryOrThrow(...logs)));
    const { compared, wrong } = findContradictions(timeline);
    expect(wrong, name).toEqual([]);
    total += compared;
  }
  expect(total).toBeGreaterThan(300);
});
