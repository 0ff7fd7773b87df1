/**
 * Compares the output of `incident` with the known faults of incidents that were recorded on real
 * servers. See test/README.md.
 */

import assert from "node:assert/strict";

import { replay } from "../../../../checker/api.ts";
import { check } from "../../../../checker/check/check.ts";
import { Budget } from "../../../../checker/explore/budget.ts";
import {
  checkIncident,
  describeIncident,
} from "../../../../checker/histories/incident/incident.ts";
import type { LogFindings } from "../../../../traces/format/incident.ts";
import {
  findFalseAnswerToExcerpt,
  generateLogExcerpts,
} from "../../../tools/incidents/excerpts.ts";
import { formatIncidentName, readIncidentCorpus } from "../../../tools/incidents/recording.ts";
import { generateFaultInjectionSchedule } from "../../../tools/incidents/schedule.ts";
import { explainLogs, scoreExplanation, pickWorstGrade } from "../../../tools/incidents/score.ts";
import { generateRearrangedLogs } from "../../../tools/incidents/collections.ts";
import type { IncidentRecording } from "../../../tools/incidents/recording.ts";
import { shiftLogClock } from "../../../tools/incidents/timed-lines.ts";
import { fastTest, slowTest } from "../../../support/suite.ts";
import { readLogHistoryOrThrow } from "../helpers.ts";

const corpus = readIncidentCorpus();

for (const { truth, logs } of corpus) {
  const faults = truth.faults.map(({ fault }) => fault.kind).join(", ") || "no fault";
  fastTest(`explains incident ${formatIncidentName(truth.schedule)} (${faults})`, async () => {
    const explanation = await explainLogs(logs);
    const score = scoreExplanation(explanation, truth);
    const details = JSON.stringify([score, explanation, truth.journal], null, 2);
    assert.equal(pickWorstGrade(score), "right", details);
  });
}

const findRecording = (seed: number): IncidentRecording =>
  corpus.find(({ truth }) => truth.schedule.seed === seed)!;

/**
 * Asserts that the answer stays correct when the logs are rotated, merged or shifted in time.
 */
async function assertCorrectForAllLogLayouts(recording: IncidentRecording): Promise<void> {
  for (const { label, logs } of generateRearrangedLogs(recording)) {
    const score = scoreExplanation(await explainLogs(logs), recording.truth);
    const details = `${recording.truth.schedule.seed}, ${label}: ${JSON.stringify(score)}`;
    assert.equal(pickWorstGrade(score), "right", details);
  }
}

fastTest("explains an incident correctly regardless of how its logs were collected", () =>
  assertCorrectForAllLogLayouts(findRecording(1041)),
);

slowTest(
  "explains every incident correctly regardless of how its logs were collected",
  async () => {
    for (const recording of corpus) await assertCorrectForAllLogLayouts(recording);
  },
);

fastTest("reports clock skew only if one log's timestamps are shifted by 45 s", async () => {
  const { logs } = findRecording(1024);
  assert.deepEqual((await explainLogs(logs)).notes, []);
  const { notes } = await explainLogs(logs.with(1, shiftLogClock(logs[1]!, 45_000)));
  assert.ok(notes.length > 0);
  for (const note of notes) assert.match(note, /^The clock of \w+ is about 45 s /);
});

slowTest("fewer than 1% of the answers for truncated logs are wrong", async () => {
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

fastTest("regenerates each recorded fault schedule from its seed", () => {
  for (const { schedule } of corpus.map(({ truth }) => truth))
    assert.deepEqual(generateFaultInjectionSchedule(schedule.seed, schedule.version), schedule);
});

fastTest("the scorer detects each kind of wrong or incomplete answer", async () => {
  // In this recording, the members kv2, kv3 and kv5 were killed, which left kv1 and kv4 without a
  // quorum for 31 s.
  const { truth, logs } = findRecording(1050);
  const explanation = await explainLogs(logs);
  const { end, outages, downtimes } = explanation;
  const score = (change: Partial<LogFindings>) =>
    scoreExplanation({ ...explanation, ...change }, truth);
  const gradeOutage = (durationMs: number, maxDurationMs: number | null) =>
    score({ outages: [{ ...outages.at(-1)!, durationMs, maxDurationMs }] }).duration;

  assert.equal(score({ leader: "kv1", end: { ...end, state: "leads" } }).leader, "false");
  assert.equal(score({ end: { ...end, state: "unknown" } }).leader, "unknown");
  assert.equal(score({ outages: [] }).duration, "false");
  assert.equal(gradeOutage(34_000, null), "false");
  assert.equal(gradeOutage(4000, 4000), "false");
  assert.equal(gradeOutage(4000, null), "unknown");
  assert.equal(score({ downtimes: [{ ...downtimes[0]!, member: "kv1" }] }).statements, "false");
  assert.equal(score({ downtimes: [{ ...downtimes[0]!, exit: "stopped" }] }).statements, "false");
  const cause = { ...outages[0]!.cause, kind: "leaderDown", members: ["kv1"] } as const;
  assert.equal(score({ outages: [{ ...outages[0]!, cause }] }).statements, "false");
});

slowTest("finds a trace in which a paused member handles several equal pre-votes", async () => {
  for (const seed of [8101, 8504]) {
    const described = describeIncident(
      await readLogHistoryOrThrow(...findRecording(seed).logs),
      {},
    );
    const { reproductions, analyzed } = await checkIncident(described, {}, [check], new Budget());
    const { trace, message } = reproductions.get(analyzed!)!;
    assert.ok(trace !== null && replay(trace).ok, message);
  }
});
