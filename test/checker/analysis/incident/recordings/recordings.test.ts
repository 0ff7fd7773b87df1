/** Tests the answers on recordings of real servers. */

import { stripVTControlCharacters } from "node:util";

import { expect, test } from "vitest";

import { createLocalExecutor } from "#checker/model-check/check/executors/this-thread.ts";
import { formatExplanation } from "#checker/cli/output/incident-output.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import {
  compareMitigations,
  explainIncident,
  judgeIncident,
} from "#checker/analysis/incident/incident.ts";
import { listMitigations } from "#checker/analysis/incident/mitigations/list-mitigations.ts";
import { renderReportFiles } from "#checker/analysis/incident/report/files.tsx";
import { listCauses } from "#checker/analysis/incident/wording/explanation.ts";
import {
  explainLogs,
  findSituation,
  readSituations,
} from "#test/checker/analysis/incident/helpers.ts";
import { assertTraceMatchesLogs } from "#test/checker/analysis/incident/reproduction/matching.ts";
import { readRecordedClusterRuns } from "#test/support/recorded-clusters.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { readCorpus } from "#test/tools/incidents/corpus.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";
import { UnreadableLogsError } from "#checker/analysis/logs/parse/errors.ts";
import { readLogs } from "#checker/analysis/logs/parse/read-logs.ts";

async function summarize(logs: readonly RecordedLogFile[]): Promise<string> {
  try {
    const report = await explainLogs(logs);
    const { title, unexplained, gaps, warnings, story, fixes, steps } = report;
    const statements = [...unexplained, ...gaps, ...listCauses(report), ...warnings, ...story];
    return [title, ...statements.map(({ text }) => text), ...fixes, ...steps].join("\n");
  } catch (error) {
    if (error instanceof UnreadableLogsError) return error.message;
    throw error;
  }
}

test.for([
  [
    "deadthenpause-3.7",
    /^etcd 3\.7\.4: no stable leader.*lost contact with it at 13:42:14/s,
    /m2 had no/,
  ],
  ["twositeslate-3.7", /m3 and m4 heard nothing from it either/, /paused|disk/],
  [
    "stallthentwo-3.5",
    /lasted longer: m1, m2 and m3 .* their disks for 10\.9 s\. Cause/,
    /PreVote/,
  ],
  [
    "flapfix-3.4",
    /m1 and m3 have run with PreVote\. \[m1\.log:239 m3\.log:227\].* already enabled on m1 and m3/,
    /on every member/,
  ],
] as const)("the screen about %s", async ([name, expected, unwanted]) => {
  const { logs } = readCorpus().find((each) => each.name === name)!;
  const screen = stripVTControlCharacters(formatExplanation(await explainLogs(logs))).replaceAll(
    /\s+/g,
    " ",
  );
  expect(screen).toMatch(expected);
  expect(screen).not.toMatch(unwanted);
});

test("a citation leaves out the domain that all files share", async () => {
  const screen = formatExplanation(await explainLogs(findSituation("long-names")));
  expect(screen.replaceAll(/\s+/g, " ")).toContain("[ip-192-0-2-15.*.log:6 ip-192-0-2-11.*.log:1]");
});

async function expectRemediesAfterSplit(situation: string): Promise<void> {
  const history = await readLogs(findSituation(situation));
  const { analysis, match } = await explainIncident(history, {}, new Limits());
  assertTraceMatchesLogs(match!.trace, history);
  expect(listMitigations(analysis, match!).map(({ id }) => id)).toContain("prevote");
}

slowTest("two members that are cut off together under writes get a trace, and mitigations", () =>
  expectRemediesAfterSplit("two-cut-off-under-writes"),
);

extendedTest("so do real servers whose leader has written over a hundred entries meanwhile", () =>
  expectRemediesAfterSplit("two-cut-off-3.4.16"),
);

test("an outage that only the starts reveal is dated from the loss of the quorum", async () => {
  const { logs } = readCorpus().find(({ name }) => name === "powertogether-3.4")!;
  const { outages, explained } = await explainLogs(logs);
  expect(outages[explained!]).toMatchObject({ time: "22:10:24", cause: { kind: "noQuorum" } });
});

test("the election after a power loss is the end of the survivors' outage", async () => {
  expect((await explainLogs(findSituation("majority-loses-power"))).outages).toHaveLength(1);
});

test.for([
  ["exit-then-hung-leader", "m2", /^[^\n]*m3 had no leader.*until its log ends/, /Enable PreVote/],
  ["hung-disk-of-leader", "m2", /add the log of \w+ from that time/, /disk for/],
  ["restart-after-recovery", "m1", /no stable leader for at least 70 s/, /98 s/],
] as const)(
  "%s is no stronger without the log of %s",
  async ([name, member, expected, unwanted]) => {
    const answer = await summarize(findSituation(name).filter((log) => !log.name.includes(member)));
    expect(answer).toMatch(expected);
    expect(answer).not.toMatch(unwanted);
  },
);

test("a late message of a dead leader is not told as a return to it", async () => {
  const { circumstances } = await explainLogs(findSituation("member-hides-cluster"), { outage: 1 });
  expect(circumstances.at(-1)!.text).toMatch(/^m3 campaigned too/);
});

test("one time does not stand for reports that are half a minute apart", async () => {
  const { lastFacts } = await explainLogs(findSituation("reports-at-two-times"));
  expect(lastFacts.at(-1)!.text).toMatch(
    /cp2 lost contact with it at 11:35:53\. cp1 could not reach it at 11:36:20\.$/,
  );
});

test("a replacement without an outage is mentioned, and raises no alarm", async () => {
  const report = await explainLogs(findSituation("healthy-replacement"));
  expect(report.warnings.map(({ text }) => text)).toEqual(["cp2 was removed from the cluster."]);
  expect(formatExplanation(report)).not.toMatch(/writes|Missing|Not explained|etcd\.io/);
  expect(judgeIncident(report)).toBe("pass");
});

test("an outage whose elections were not searched is not said to have none", async () => {
  const history = await readLogs(findSituation("second-voter-starts-late"));
  const { story, match } = (await explainIncident(history, {}, new Limits())).report;
  expect(story.at(-1)!.text).toBe("cp1 timed out and won term 3.");
  expect(match!.text).toMatch(/^The model was not searched/);
});

extendedTest("shorter timers are not advised if a hanging disk may be the cause", async () => {
  const history = await readLogs(findSituation("long-timers-hung-disk"));
  const incident = await explainIncident(history, {}, new Limits());
  const { remedies } = (await compareMitigations(incident, createLocalExecutor())).report;
  expect(remedies!.rows.map(({ id }) => id)).toContain("timers");
  expect(remedies!.fix).toBeNull();
});

test("each situation gets the report that was reviewed", async () => {
  const answers = [];
  for (const [name, logs] of Object.entries(readSituations()))
    answers.push(`# ${name}\n${await summarize(logs)}\n`);
  await expect(answers.join("\n")).toMatchFileSnapshot("reports.txt");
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

/** Returns the text of the chart on the page about a situation. */
async function readChart(situation: string, outage: number) {
  const history = await readLogs(findSituation(situation));
  const incident = await explainIncident(history, { outage }, new Limits());
  const page = (await renderReportFiles(incident, ".", async () => "")).get("index.html")!;
  const chart = /<figure.*?<\/figure>/s.exec(page)![0].replaceAll(/<.*?>/g, "");
  return { title: incident.report.title, chart };
}

slowTest(
  "the chart gives the logs and their trace the title's length, and the same step-down",
  async () => {
    const { title, chart } = await readChart("leader-still-cut-off", 1);
    expect(title).toContain("at least 1.1 s");
    expect(chart).toMatch(/(1 step-down,.*at least 1\.1\ss.*){2}/s);
  },
);

slowTest("the chart draws no outage of the cluster if only a member lacked a leader", async () => {
  const { title, chart } = await readChart("leader-still-cut-off", 2);
  expect(title).toContain("m1 had no leader");
  expect(chart).not.toContain("becomes leader after");
});

slowTest("the chart draws no bar for an outage of unknown length", async () => {
  const { title, chart } = await readChart("all-killed-and-back-3.4.23", 1);
  expect(title).toContain("no stable leader for an unknown time");
  expect(chart).not.toContain("becomes leader after");
});

slowTest(
  "the chart of a leadership transfer ends before the next, which follows within a second",
  async () => {
    const { chart } = await readChart("unknown-flag-3.1", 1);
    expect(chart).toMatch(/The logs, from [\d:]+1 election round, 1 step-down, \S+ becomes leader/);
  },
);
