/** Tests that each law of the scorer rejects an answer that breaks it. */

import { expect, test } from "vitest";

import type { IncidentReport, OutageSummary } from "#checker/analysis/incident/schema.ts";
import { explainLogs, findRecording } from "#test/checker/analysis/incident/helpers.ts";
import { prepareRecording, readCorpus, type Recording } from "#test/tools/incidents/corpus.ts";
import { selectWholeLogs } from "#test/tools/incidents/inputs.ts";
import { scoreAnswer, scoreInput, type LawName } from "#test/tools/incidents/score.ts";

const listBrokenLaws = (report: IncidentReport, recording: Recording): LawName[] =>
  scoreAnswer({ report, validation: null }, recording, selectWholeLogs(recording)).map(
    ({ law }) => law,
  );

/** Of three members, kv2 is killed, and then kv1 is paused. Both survivors campaign in kv3's outage. */
const scheduled = prepareRecording(findRecording(530_045));
const report = await explainLogs(scheduled.logs, { outage: 1 });
const say = (text: string, lines = report.story[0]!.lines) => [{ text, lines }];

test("the real answer has no false statement", () => {
  expect(listBrokenLaws(report, scheduled)).not.toContain("statements");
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
  expect(listBrokenLaws({ ...report, ...change }, scheduled)).toContain("statements");
});

const findStaged = (name: string): Recording => readCorpus().find((each) => each.name === name)!;

/** The leader is killed, which costs a second. Later a majority is dead for ten. */
const staged = findStaged("oldkillcut-3.5");
const right = await explainLogs(staged.logs);

const changeOutage = (change: Partial<OutageSummary>): Partial<IncidentReport> => ({
  outages: right.outages.with(right.explained!, { ...right.outages[right.explained!]!, ...change }),
});
const slowSync = { ...right.story[0]!.lines[0]!, file: "m3.log", text: "slow fdatasync" };

test.for<[LawName, Partial<IncidentReport>]>([
  ["longest", { explained: 0 }],
  ["scope", changeOutage({ isClusterWide: false })],
  ["length", changeOutage({ length: { ms: 20_000, isExact: false, text: "at least 20 s" } })],
  ["blame", changeOutage({ evidence: say("m3 waited for its disk.", [slowSync])[0]! })],
  ["loss", { unexplained: say("m3 started without data, although its cluster had run before.") }],
  ["members", { assumed: ["The cluster has 4 voters (a guess)."] }],
  [
    "citations",
    { circumstances: say("m2 stepped down, because it heard from no quorum.", [slowSync]) },
  ],
  [
    "silence",
    {
      circumstances: [
        ...say("The logs do not show why m2 was silent."),
        ...say("m2 closed or refused connections from m3."),
      ],
    },
  ],
])("an answer can break the law %s alone", ([law, change]) => {
  expect(listBrokenLaws({ ...right, ...change }, staged)).toEqual([law]);
});

test("a healthy cluster that is said to be down at the end breaks the law down", async () => {
  const rolling = findStaged("advpv-3.4");
  const real = await explainLogs(rolling.logs);
  const outages = real.outages.map((each) => ({ ...each, isClusterWide: true, isOngoing: true }));
  expect(listBrokenLaws({ ...real, outages }, rolling)).toContain("down");
});

test("a loss of data that goes unreported breaks the law loss", () => {
  const withLoss = { ...staged, truth: { ...staged.truth, isDataLost: true } };
  expect(listBrokenLaws(right, withLoss)).toEqual(["loss"]);
});

test("a violation where no data was lost breaks the law raft", async () => {
  const reverted = findStaged("revertquiet-3.5");
  const withoutLoss = { ...reverted, truth: { ...reverted.truth, isDataLost: false } };
  const failures = await scoreInput(withoutLoss, selectWholeLogs(reverted));
  expect(failures!.map(({ law }) => law)).toEqual(["raft"]);
});
