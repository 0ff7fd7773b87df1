/** The slow cases of incidents.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { replay } from "#checker/api.ts";
import { answerTask } from "#checker/plan/answer.ts";
import { Limits } from "#checker/explore/limits.ts";
import { checkIncident, describeIncident } from "#checker/incident/diagnosis/incident.ts";
import { findFalseAnswerToExcerpt, generateLogExcerpts } from "#test/tools/incidents/excerpts.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { assertCorrectForAllLogLayouts, corpus, findRecording } from "./incidents.support.ts";

test("explains every incident correctly regardless of how its logs were collected", async () => {
  for (const recording of corpus) await assertCorrectForAllLogLayouts(recording);
});

test("fewer than 1% of the answers for truncated logs are wrong", async () => {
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

test("finds a trace in which a paused member handles several equal pre-votes", async () => {
  for (const seed of [8101, 8504]) {
    const described = describeIncident(
      await readLogHistoryOrThrow(...findRecording(seed).logs),
      {},
    );
    const { reproductions, analyzed } = await checkIncident(
      described,
      {},
      [answerTask],
      new Limits(),
    );
    const { trace, message } = reproductions.get(analyzed!)!;
    assert.ok(trace !== null && replay(trace).ok, message);
  }
});
