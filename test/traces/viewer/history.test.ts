/** Tests that timelines built from logs are causally ordered and contain every Raft line. */

import assert from "node:assert/strict";
import test from "node:test";

import { explain } from "../../../traces/logs/diagnosis/explain.ts";
import { analyzeHistory } from "../../../traces/logs/history/analysis.ts";
import type { History } from "../../../traces/logs/history/history.ts";
import { readHistory } from "../../../traces/logs/ingest/read-files.ts";
import { buildLoggedRun } from "../../../traces/timeline/from-logs.ts";
import type { TimelineEventKind, Timeline } from "../../../traces/timeline/timeline.ts";
import { buildLogTimeline } from "../../../traces/timeline/build.ts";
import { createTimeScale, formatStepTime } from "../../../traces/viewer/time-scale.ts";
import { incident } from "./incident.ts";

function told(history: History): Timeline {
  const story = analyzeHistory(history);
  return buildLogTimeline(buildLoggedRun(story, story.order.all));
}

/** Returns the first step whose description matches. */
function momentOf(story: Timeline, says: RegExp): Timeline["moments"][number] {
  const found = story.moments.find((moment) => says.test(moment.says));
  assert.ok(found, `${says}`);
  return found;
}

test("orders mn-1's restart before the step-down that its response causes", async () => {
  const story = told(await incident());
  const back = momentOf(story, /^mn-1 restarts at term 152/);
  const deposed = momentOf(
    story,
    /^sn-2 steps down as leader of term 151, because of mn-1's MsgAppResp/,
  );
  const answer = story.arrows.find(({ endsAt }) => endsAt === deposed.at);
  assert.ok(answer !== undefined && answer.sentAt > back.at);
  assert.deepEqual([answer.from, answer.isSendInferred], ["mn-1", true]);
});

test("no message arrives before it is sent, and the time axis is monotonic", async () => {
  const story = told(await incident());
  for (const { sentAt, endsAt } of story.arrows) assert.ok(endsAt !== null && sentAt <= endsAt);
  const { positions, breaks } = createTimeScale(story, 10);
  assert.deepEqual(
    positions,
    positions.toSorted((a, b) => a - b),
  );
  assert.equal(breaks.length, 1, "mn-1 is away for 16 s in which nothing happens");
});

test("includes every Raft line once, in its member's order", async () => {
  const history = await incident();
  const story = told(history);
  for (const { name, raft } of history.members) {
    const lines = story.moments
      .filter(({ member }) => member === name)
      .flatMap((moment) => moment.lines.map(({ place }) => place?.line));
    const own = new Set(raft.map(({ place }) => place.line));
    assert.deepEqual(
      lines.filter((line) => own.has(line ?? 0)),
      [...own],
    );
  }
});

test("the timeline and the diagnosis agree on event counts", async () => {
  const history = await incident();
  const { episodes } = explain(history, { ask: null });
  const { moments } = told(history);
  const signed = (kind: TimelineEventKind): number =>
    moments.filter(({ facts }) => facts.some((fact) => fact.kind === kind)).length;
  const count = (of: (one: (typeof episodes)[number]) => readonly unknown[]): number =>
    episodes.reduce((sum, episode) => sum + of(episode).length, 0);
  assert.equal(
    signed("elected"),
    count(({ elections }) => elections),
  );
  assert.equal(
    signed("deposed"),
    count(({ stepDowns }) => stepDowns),
  );
  assert.equal(
    signed("falseLead"),
    count(({ falseLeads }) => falseLeads),
  );
  assert.equal(
    signed("campaign"),
    count(({ campaigns }) => campaigns),
  );
});

test("infers a leader without a log from the lines of its followers", async () => {
  const text = [
    "2024-05-01 10:00:00.1 I | raft: 1a2b3c4d5e6f7081 is starting a new election at term 4",
    "2024-05-01 10:00:00.1 I | raft: 1a2b3c4d5e6f7081 became candidate at term 5",
    "2024-05-01 10:00:00.2 I | raft: 1a2b3c4d5e6f7081 [term: 5] received a MsgVote message with higher term from 2a2b3c4d5e6f7081 [term: 6]",
    "2024-05-01 10:00:00.2 I | raft: 1a2b3c4d5e6f7081 became follower at term 6",
    "2024-05-01 10:00:00.3 I | raft: raft.node: 1a2b3c4d5e6f7081 elected leader 2a2b3c4d5e6f7081 at term 6",
  ].join("\n");
  const read = await readHistory([{ name: "one.log", text }]);
  assert.ok(read.ok);
  const leader = told(read.value).moments.at(-1)?.after.get("2a2b3c4d5e6f7081");
  assert.deepEqual([leader?.role, leader?.term], ["leader", 6]);
});

test("the time axis is linear, and time labels are the log's own timestamps in ascending order", async () => {
  const timeline = told(await incident());
  const { marks, breaks } = createTimeScale(timeline, 10);
  const positions = marks
    .map(({ position }) => position)
    .filter((position) => position > (breaks[0]?.to ?? 0));
  const distances = positions
    .slice(1)
    .map((position, i) => (position - (positions[i] ?? 0)).toFixed(6));
  assert.ok(distances.length > 3);
  assert.equal(new Set(distances).size, 1);
  const labels = timeline.moments.map(({ at }) => formatStepTime(timeline, at));
  for (const [i, label] of labels.entries())
    assert.ok(timeline.moments[i]?.lines[0]?.place?.timestamp?.includes(label));
  const shown = labels.filter((label) => label !== "");
  assert.deepEqual(shown, shown.toSorted());
  assert.deepEqual([shown[0], shown.at(-1)], ["05:50:52", "05:51:22"]);
});

test("a pre-vote response follows its request when all timestamps are equal", async () => {
  const [a, b] = ["1a2b3c4d5e6f7081", "2a2b3c4d5e6f7081"];
  const toLog = (...lines: string[]): string =>
    lines.map((line) => `raft2024/05/01 10:00:00 INFO: ${line}\n`).join("");
  const candidate = toLog(
    `${a} is starting a new election at term 4`,
    `${a} became pre-candidate at term 4`,
    `${a} [logterm: 4, index: 9] sent MsgPreVote request to ${b} at term 4`,
    `${a} received MsgPreVoteResp from ${b} at term 4`,
  );
  const voter = toLog(
    `${b} [logterm: 4, index: 9, vote: 0] cast MsgPreVote for ${a} [logterm: 4, index: 9] at term 4`,
  );
  for (const texts of [
    [candidate, voter],
    [voter, candidate],
  ]) {
    const history = await readHistory(texts.map((text, i) => ({ name: `m${i}.log`, text })));
    assert.ok(history.ok);
    const timeline = told(history.value);
    const arrows = timeline.arrows.map(({ type, sentAt, endsAt }) => [type, sentAt, endsAt]);
    assert.deepEqual(arrows, [
      ["MsgPreVote", 0, 1],
      ["MsgPreVoteResp", 1, 2],
    ]);
    assert.equal(momentOf(timeline, /grants .* pre-vote request/).at, 1);
  }
});
