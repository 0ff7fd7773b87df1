/** Scores `explain` on recordings of real servers. See test/integration/incidents/README.md. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { Diagnosis } from "../../../traces/schema/explanation.ts";
import { checkExcerpt, generateExcerpts } from "../../integration/incidents/excerpts.ts";
import { formatIncidentName, readCorpus } from "../../integration/incidents/recording.ts";
import { generateSchedule } from "../../integration/incidents/schedule.ts";
import { explainLogs, scoreExplanation, worstGrade } from "../../integration/incidents/score.ts";
import { slowTest } from "../../support/suite.ts";

const corpus = readCorpus();

for (const { truth, logs } of corpus) {
  const faults = truth.faults.map(({ fault }) => fault.kind).join(", ") || "no fault";
  test(`explains incident ${formatIncidentName(truth.schedule)} (${faults})`, async () => {
    const explanation = await explainLogs(logs);
    const score = scoreExplanation(explanation, truth);
    const details = JSON.stringify([score, explanation.answer, truth.journal], null, 2);
    assert.equal(worstGrade(Object.values(score)), "right", details);
  });
}

slowTest("under 1% of the answers to truncated logs are false", async () => {
  const problems: string[] = [];
  let count = 0;
  for (const recording of corpus) {
    for (const excerpt of generateExcerpts(recording)) {
      count++;
      const problem = await checkExcerpt(excerpt, recording.truth);
      if (problem !== null)
        problems.push(`${recording.truth.schedule.seed}, ${excerpt.label}: ${problem}`);
    }
  }
  assert.ok(problems.length < 0.01 * count, problems.join("\n"));
});

test("a seed reproduces its schedule", () => {
  for (const { truth } of corpus)
    assert.deepEqual(generateSchedule(truth.schedule.seed), truth.schedule);
});

test("the scorer detects each kind of wrong or incomplete answer", async () => {
  // kv2, kv3 and kv5 were killed, which left kv1 and kv4 without a quorum for 31 s.
  const { truth, logs } = corpus.find((recording) => recording.truth.schedule.seed === 1050)!;
  const explanation = await explainLogs(logs);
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
