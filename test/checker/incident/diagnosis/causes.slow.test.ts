/** The slow cases of causes.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { answerTask } from "#checker/plan/answer.ts";
import { formatModelResults } from "#checker/cli/output/incident-screen.ts";
import { Limits } from "#checker/explore/limits.ts";
import { checkIncident } from "#checker/incident/diagnosis/incident.ts";
import { buildIncidentReport } from "#checker/incident/diagnosis/report.ts";
import { replay } from "#checker/api.ts";
import { checkImprovement } from "#checker/incident/diagnosis/improvement.ts";
import {
  recordings,
  reproduce,
  formatLogs,
  slowDisks,
  explain,
  type LogFiles,
} from "./causes.support.ts";
import { readSamples } from "./samples.ts";

test("blames a stalled leader, cites its warning, and finds a trace", async () => {
  const { title, outage, trace } = await reproduce(formatLogs(slowDisks));
  assert.equal(title, "etcd: no stable leader for at least 2.1 s after a stalled");
  assert.deepEqual(
    outage.cause.evidence.map(({ message }) => message),
    ["slow fdatasync"],
  );
  assert.ok(replay(trace).ok);
});

test("a cluster of two has a trace and a comparison with PreVote", async () => {
  assert.equal(
    (await reproduce(recordings["two-members-follower-paused"]!)).trace.members.length,
    2,
  );
  const { outage, model } = await reproduce(recordings["two-members-leader-restarted"]!);
  assert.deepEqual([outage.cause.kind, model.improvement.preVote], ["leaderDown", "doesNotHelp"]);

  const cluster = model.scenario.cluster!.map((member) => ({
    ...member,
    lead: null,
    condition: "restarted" as const,
  }));
  const { improvement } = await checkImprovement({
    ...{ outage: { ...outage, durationMs: 100 }, rounds: null, isStateKnown: true },
    scenario: { ...model.scenario, cluster, electionTick: 3 },
    ...{
      settings: { release: "etcd-3.4", preVote: false, tickAdvance: true },
      version: null,
      mechanisms: [],
      runners: [answerTask],
      limits: new Limits(),
    },
  });
  assert.notEqual(improvement.preVote, "unknown");
  assert.deepEqual(
    improvement.rows.map(({ id }) => id),
    ["none", "no-tick-advance", "prevote"],
  );
  assert.equal(improvement.undecided, undefined);
  assert.match(improvement.scope!, /exhaustive search/);
});

test("an unknown cell comes with its reason and a command", async () => {
  const explained = await explain(
    readSamples<Record<string, LogFiles>>("first-screen")["long-names"]!,
  );
  const runOutOfTime: typeof answerTask = (question, limits, ...rest) =>
    answerTask(question, limits.within(0), ...rest);
  const analysis = await checkIncident(explained, {}, [runOutOfTime], new Limits());
  const path = `'${"long --path/".repeat(6)}'`;
  const retry = `RETRY ${path} --max-seconds 600`;
  const screen = formatModelResults(buildIncidentReport(analysis, null), retry).join("\n");
  assert.match(screen, /Some results are unknown: .*time\s+limit.*longer:\n {2}RETRY/s);
  assert.ok(screen.endsWith(`  RETRY ${path} \\\n    --max-seconds 600`), screen);
  assert.match(screen, /Nothing changed.* unknown +unknown/);
  assert.doesNotMatch(screen, /exhaustive/);
});
