/**
 * Tests that timelines built from logs are causally ordered and contain every Raft line. Most tests
 * use the logs of the etcd 3.1.4 incident (etcd#9464), in which the members are named mn-0, mn-1
 * and sn-2.
 */

import assert from "node:assert/strict";

import { test } from "vitest";

import { analyzeLogHistory } from "#checker/incident/diagnosis/analysis.ts";
import type { LogHistory } from "#traces/logs/history/history.ts";
import { readHistoryFromFiles } from "#traces/logs/parse/read-logs.ts";
import { buildLogTimeline } from "#checker/incident/render/from-logs.ts";
import {
  classifyAnswer,
  type TimelineEventKind,
  type ExecutionTimeline,
} from "#traces/render/timeline.ts";
import { parsePageData, serializePageData } from "#traces/render/html/page-data.ts";
import { createTimeScale, formatStepTime } from "#traces/render/html/time-scale.ts";
import { buildIncidentPageData, loadIncidentHistory } from "./incident.ts";

const toTimeline = (history: LogHistory): ExecutionTimeline =>
  buildLogTimeline(analyzeLogHistory(history));

/** Returns the first step whose description matches. */
function findStep(
  timeline: ExecutionTimeline,
  pattern: RegExp,
): ExecutionTimeline["steps"][number] {
  const step = timeline.steps.find((step) => pattern.test(step.description));
  assert.ok(step, `${pattern}`);
  return step;
}

test("orders mn-1's restart before the step-down that its response causes", async () => {
  const timeline = toTimeline(await loadIncidentHistory());
  const restart = findStep(timeline, /^mn-1 restarts at term 152/);
  const deposed = findStep(timeline, /^mn-1's reply of term 152 deposes sn-2/);
  const response = timeline.arrows.find(({ endStep }) => endStep === deposed.index);
  assert.ok(response !== undefined && response.sendStep > restart.index);
  assert.deepEqual([response.from, response.isSendInferred], ["mn-1", true]);
});

test("no message arrives before it is sent, and the time axis is monotonic", async () => {
  const timeline = toTimeline(await loadIncidentHistory());
  for (const { sendStep, endStep } of timeline.arrows)
    assert.ok(endStep !== null && sendStep <= endStep);
  const { positions } = createTimeScale(timeline, 10);
  assert.deepEqual(
    positions,
    positions.toSorted((a, b) => a - b),
  );
});

test("a vote is drawn as granted or rejected only if its receiver's line says so", async () => {
  const { arrows, steps } = toTimeline(await loadIncidentHistory());
  const votes = arrows.filter(({ type }) => type === "MsgVoteResp");
  for (const vote of votes) {
    const text = steps[vote.endStep!]!.lines.map((line) => line.text).join("\n");
    const [line, rejection] = /received MsgVoteResp (rejection )?from/.exec(text) ?? [];
    assert.equal(classifyAnswer(vote), line && (rejection ? "rejected" : "granted"), text);
  }
  assert.ok(votes.some(({ reject }) => reject) && votes.some(({ reject }) => reject === false));
});

test("includes every Raft line once, in the order of its member's log", async () => {
  const history = await loadIncidentHistory();
  const timeline = toTimeline(history);
  for (const { name, raft } of history.members) {
    const lines = timeline.steps
      .filter(({ member }) => member === name)
      .flatMap((step) => step.lines.map(({ location }) => location?.line));
    const raftLineNumbers = new Set(raft.map(({ location }) => location.line));
    assert.deepEqual(
      lines.filter((line) => raftLineNumbers.has(line ?? 0)),
      [...raftLineNumbers],
    );
  }
});

test("the timeline and the analysis agree on event counts", async () => {
  const history = await loadIncidentHistory();
  const { electionEvents } = analyzeLogHistory(history);
  const { steps } = toTimeline(history);
  const countEvents = (kind: TimelineEventKind): number =>
    steps.filter(({ events }) => events.some((event) => event.kind === kind)).length;
  for (const kind of ["elected", "deposed", "falseLead", "campaign"] as const)
    assert.equal(
      countEvents(kind),
      electionEvents.filter((event) => event.kind === kind).length,
      kind,
    );
});

test("infers a leader's state from a follower's log when the leader's own log is missing", async () => {
  const text = [
    "2024-05-01 10:00:00.1 I | raft: 1a2b3c4d5e6f7081 is starting a new election at term 4",
    "2024-05-01 10:00:00.1 I | raft: 1a2b3c4d5e6f7081 became candidate at term 5",
    "2024-05-01 10:00:00.2 I | raft: 1a2b3c4d5e6f7081 [term: 5] received a MsgVote message with higher term from 2a2b3c4d5e6f7081 [term: 6]",
    "2024-05-01 10:00:00.2 I | raft: 1a2b3c4d5e6f7081 became follower at term 6",
    "2024-05-01 10:00:00.3 I | raft: raft.node: 1a2b3c4d5e6f7081 elected leader 2a2b3c4d5e6f7081 at term 6",
  ].join("\n");
  const read = await readHistoryFromFiles([{ name: "one.log", text }]);
  assert.ok(read.ok);
  const leader = toTimeline(read.value).steps.at(-1)?.after.get("2a2b3c4d5e6f7081");
  assert.deepEqual([leader?.role, leader?.term], ["leader", 6]);
});

test("labels steps with their original timestamps in ascending order", async () => {
  const timeline = toTimeline(await loadIncidentHistory());
  const labels = timeline.steps.map(({ index }) => formatStepTime(timeline, index));
  for (const [i, label] of labels.entries())
    assert.ok(timeline.steps[i]?.lines[0]?.location?.timestamp?.includes(label));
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
    const history = await readHistoryFromFiles(
      texts.map((text, i) => ({ name: `m${i}.log`, text })),
    );
    assert.ok(history.ok);
    const timeline = toTimeline(history.value);
    const arrows = timeline.arrows.map(({ type, sendStep, endStep }) => [type, sendStep, endStep]);
    assert.deepEqual(arrows, [
      ["MsgPreVote", 0, 1],
      ["MsgPreVoteResp", 1, 2],
    ]);
    assert.equal(findStep(timeline, /grants .* pre-vote/).index, 1);
  }
});

test("the timeline of logs survives its embedding in a page", async () => {
  const data = await buildIncidentPageData();
  assert.deepEqual(parsePageData(serializePageData(data)), data);
});
