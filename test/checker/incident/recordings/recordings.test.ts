/** Tests the answers on recordings of real servers. */

import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { explainIncident } from "#checker/incident/incident.ts";
import { validateLogs } from "#checker/incident/invariants/validate.ts";
import { listCauses } from "#checker/incident/wording/explanation.ts";
import { explainLogs, findSituation, readSituations } from "#test/checker/incident/helpers.ts";
import { assertTraceMatchesLogs } from "#test/checker/incident/reproduction/matching.ts";
import { readRecordedClusterRuns } from "#test/support/recorded-clusters.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { generateRearrangedLogs } from "#test/tools/incidents/collections.ts";
import { generateLogExcerpts } from "#test/tools/incidents/excerpts.ts";
import { readIncidentCorpus, type RecordedLogFile } from "#test/tools/incidents/recording.ts";
import { listFalseStatements } from "#test/tools/incidents/score.ts";
import { NoLogError, UnreadableLogsError } from "#traces/logs/parse/errors.ts";
import { readLogs } from "#traces/logs/parse/read-logs.ts";

async function summarize(logs: readonly RecordedLogFile[]): Promise<string> {
  try {
    const report = await explainLogs(logs);
    const { title, unexplained, gaps, warnings, story, fixes } = report;
    const statements = [...unexplained, ...gaps, ...listCauses(report), ...warnings, ...story];
    return [title, ...statements.map(({ text }) => text), ...fixes].join("\n");
  } catch (error) {
    if (error instanceof UnreadableLogsError) return error.message;
    throw error;
  }
}

test.for([
  ["timers-differ", /The timers are unequal/, /take over|handed over/],
  ["prevote-mixed", /PreVote is enabled on elm and fir, but not on oak/, /timers are/],
  ["cut-link", /cp1 will depose it.*Enable PreVote/s, /lost \d+ election/],
  ["separate-wal", /more than an election problem/, /etcd exited.*etcd exited/s],
  ["restored-alone", /cp1 was restored from a snapshot/, /PreVote/],
  ["two-empty-last", /cp1 started without data/, /PreVote/],
] as const)("%s: %s", async ([name, expected, unwanted]) => {
  const answer = await summarize(findSituation(name));
  expect(answer).toMatch(expected);
  expect(answer).not.toMatch(unwanted);
});

slowTest("each situation gets the answer that was reviewed", async () => {
  const answers = [];
  for (const [name, logs] of Object.entries(readSituations()))
    answers.push(`# ${name}\n${await summarize(logs)}\n`);
  await expect(answers.join("\n")).toMatchFileSnapshot("answers.txt");
});

slowTest("no answer contradicts the faults that were injected", async () => {
  for (const { logs, truth } of readIncidentCorpus()) {
    const seed = String(truth.schedule.seed);
    expect(listFalseStatements(await explainLogs(logs), truth), seed).toEqual([]);
    expect(validateLogs(await readLogs(logs)).verdict, seed).toBe("consistent");
  }
});

extendedTest("fewer lines, or other clocks and files, may only weaken an answer", async () => {
  const problems: string[] = [];
  for (const recording of readIncidentCorpus()) {
    const { truth } = recording;
    for (const { label, logs } of [
      ...generateLogExcerpts(recording),
      ...generateRearrangedLogs(recording),
    ]) {
      const statements = await explainLogs(logs).then(
        (report) => listFalseStatements(report, truth),
        (error: unknown) => (error instanceof NoLogError ? [] : [String(error)]),
      );
      problems.push(...statements.map((text) => `${truth.schedule.seed}, ${label}: ${text}`));
    }
  }
  expect(problems).toEqual([]);
});

extendedTest("each recorded rejoin has its measured length, and a trace", async () => {
  for (const { name, logs, outcome } of readRecordedClusterRuns()) {
    if (outcome.leaders_deposed.length === 0 || outcome.time_to_stable_s === 0) continue;
    const suffix = name.includes("journal") ? ".journal" : ".log";
    const history = await readLogs(logs.filter((log) => log.name.endsWith(suffix)));
    const { report, match } = await explainIncident(history, {}, new Limits());

    const { cause, length } = report.outages[report.explained!]!;
    expect([cause.kind, report.match?.result], name).toEqual(["disruption", "found"]);
    expect(Math.abs(length!.ms / 1000 - outcome.time_to_stable_s), name).toBeLessThan(1);
    assertTraceMatchesLogs(match!.trace, history);
  }
});
