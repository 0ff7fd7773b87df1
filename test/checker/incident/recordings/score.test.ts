/** Tests that the scorer of the recordings rejects each kind of false side statement. */

import { expect, test } from "vitest";

import type { IncidentReport } from "#checker/incident/schema.ts";
import { explainLogs, findRecording } from "#test/checker/incident/helpers.ts";
import { gradeReport } from "#test/tools/incidents/score.ts";

/** Of three members, kv2 is killed, and then kv1 is paused. Both survivors campaign in kv3's outage. */
const recording = findRecording(530_045);
const report = await explainLogs(recording.logs, { outage: 1 });
const say = (text: string, lines = report.story[0]!.lines) => [{ text, lines }];

test("the real answer is not false", () => {
  expect(gradeReport(report, recording)).not.toBe("false");
});

test.for<[string, Partial<IncidentReport>]>([
  ["an all-clear", { title: "etcd: no line shows the loss of a leader." }],
  ["a second cluster", { unexplained: say("kv3 ran in a second cluster.") }],
  ["a gap in whole logs", { gaps: say("A filter has removed lines of kv3.") }],
  ["a wrong time", { lastFacts: say("kv3 campaigned at 00:00:00.") }],
  ["a stop for a kill", { story: [{ time: null, ...say("kv2 was stopped.")[0]! }] }],
  ["a slow disk that never was", { fixes: ["Find out why kv1 had to wait for the disk."] }],
  [
    "logs that are said to be silent",
    { circumstances: say("The logs do not show whether the other members had a leader.") },
  ],
  ["restarts at once", { fixes: ["Set --pre-vote on every member."], steps: [] }],
])("%s is false", ([, change]) => {
  expect(gradeReport({ ...report, ...change }, recording)).toBe("false");
});
