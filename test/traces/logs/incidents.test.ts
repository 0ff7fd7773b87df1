/**
 * Compares the output of `explain` with the known faults of incidents that were recorded on real
 * servers. See test/integration/incidents/README.md.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Diagnosis } from "../../../traces/schema/explanation.ts";
import {
  findFalseAnswerToExcerpt,
  generateLogExcerpts,
} from "../../integration/incidents/excerpts.ts";
import { formatIncidentName, readIncidentCorpus } from "../../integration/incidents/recording.ts";
import { generateFaultInjectionSchedule } from "../../integration/incidents/schedule.ts";
import {
  diagnoseLogsWithoutModel,
  scoreExplanation,
  pickWorstGrade,
} from "../../integration/incidents/score.ts";
import { generateRearrangedLogs } from "../../integration/incidents/collections.ts";
import type { IncidentRecording } from "../../integration/incidents/recording.ts";
import { shiftLogClock } from "../../integration/incidents/timed-lines.ts";
import { slowTest } from "../../support/suite.ts";

const corpus = readIncidentCorpus();

for (const { truth, logs } of corpus) {
  const faults = truth.faults.map(({ fault }) => fault.kind).join(", ") || "no fault";
  test(`explains incident ${formatIncidentName(truth.schedule)} (${faults})`, async () => {
    const explanation = await diagnoseLogsWithoutModel(logs);
    const score = scoreExplanation(explanation, truth);
    const details = JSON.stringify([score, explanation.answer, truth.journal], null, 2);
    assert.equal(pickWorstGrade(Object.values(score)), "right", details);
  });
}

const findRecording = (seed: number): IncidentRecording =>
  corpus.find(({ truth }) => truth.schedule.seed === seed)!;

/**
 * Asserts that the diagnosis stays correct when the logs are rotated, merged or shifted in time.
 */
async function assertCorrectForAllLogLayouts(recording: IncidentRecording): Promise<void> {
  for (const { label, logs } of generateRearrangedLogs(recording)) {
    const score = scoreExplanation(await diagnoseLogsWithoutModel(logs), recording.truth);
    const details = `${recording.truth.schedule.seed}, ${label}: ${JSON.stringify(score)}`;
    assert.equal(pickWorstGrade(Object.values(score)), "right", details);
  }
}

test("diagnoses an incident correctly regardless of how its logs were collected", () =>
  assertCorrectForAllLogLayouts(findRecording(1041)));

slowTest(
  "diagnoses every incident correctly regardless of how its logs were collected",
  async () => {
    for (const recording of corpus) await assertCorrectForAllLogLayouts(recording);
  },
);

for (const seed of [1024]) {
  const { logs } = findRecording(seed);
  test(`reports clock skew only if one log's timestamps are shifted by 45 s`, async () => {
    const listOffsetsSeconds = async (given: typeof logs): Promise<number[]> =>
      (await diagnoseLogsWithoutModel(given)).clockDifferences
        .filter(({ skew }) => skew === "detected")
        .map(({ offsetMs }) => Math.round(Math.abs(offsetMs!) / 1000));
    assert.deepEqual(await listOffsetsSeconds(logs), []);
    const shifted = logs.with(1, shiftLogClock(logs[1]!, 45_000));
    assert.deepEqual(new Set(await listOffsetsSeconds(shifted)), new Set([45]));
  });
}

slowTest("fewer than 1% of the diagnoses of truncated logs are wrong", async () => {
  const problems: string[] = [];
  let count = 0;
  for (const recording of corpus) {
    for (const excerpt of generateLogExcerpts(recording)) {
      count++;
      const problem = await findFalseAnswerToExcerpt(excerpt, recording.truth);
      if (problem !== null)
        problems.push(`${recording.truth.schedule.seed}, ${excerpt.label}: ${problem}`);
    }
  }
  assert.ok(problems.length < 0.01 * count, problems.join("\n"));
});

test("regenerates each recorded fault schedule from its seed", () => {
  for (const { truth } of corpus)
    assert.deepEqual(generateFaultInjectionSchedule(truth.schedule.seed), truth.schedule);
});

test("the scorer detects each kind of wrong or incomplete diagnosis", async () => {
  // In this recording, the members kv2, kv3 and kv5 were killed, which left kv1 and kv4 without a
  // quorum for 31 s.
  const { truth, logs } = findRecording(1050);
  const explanation = await diagnoseLogsWithoutModel(logs);
  const { answer } = explanation;
  const score = (change: Partial<Diagnosis>) =>
    scoreExplanation({ ...explanation, answer: { ...answer, ...change } }, truth);
  const scoreCause = (change: Partial<Diagnosis["cause"]>) =>
    score({ cause: { ...answer.cause, ...change } });
  const scoreOutage = (durationMs: number | null, minMs: number, ongoing: boolean) =>
    score({ outage: { durationMs, minMs, maxMs: null, ongoing } }).duration;

  assert.equal(score({ leader: { state: "leads", member: "kv1", term: 2 } }).leader, "false");
  assert.equal(score({ leader: { state: "unknown", member: null, term: null } }).leader, "unknown");
  assert.equal(scoreCause({ kind: "processPaused", certainty: "likely" }).cause, "false");
  assert.equal(scoreCause({ kind: "none" }).cause, "false");
  assert.equal(scoreCause({ reason: "stopped" }).cause, "false");
  assert.equal(scoreCause({ kind: "lostQuorum" }).cause, "unknown");
  assert.equal(scoreCause({ members: ["kv1", "kv2", "kv3", "kv5"] }).culprit, "false");
  assert.equal(scoreCause({ members: ["kv2"] }).culprit, "unknown");
  assert.equal(score({ outage: null }).duration, "false");
  assert.equal(scoreOutage(34_000, 34_000, true), "false");
  assert.equal(scoreOutage(4000, 4000, false), "false");
  assert.equal(scoreOutage(null, 60_000, false), "false");
  assert.equal(score({ actions: [{ kind: "fixNetwork", message: "" }] }).statements, "false");
  const invented = { ...answer.findings[0]!, kind: "memberRemoved" as const };
  assert.equal(score({ findings: [...answer.findings, invented] }).statements, "false");
});
