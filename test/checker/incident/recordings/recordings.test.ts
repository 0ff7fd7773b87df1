/** Tests the answers on recordings of real servers. */

import { expect, test } from "vitest";

import { createLocalExecutor } from "#checker/check/executors/this-thread.ts";
import { formatExplanation } from "#checker/cli/output/incident-screen.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { compareRemedies, explainIncident } from "#checker/incident/incident.ts";
import { renderReportFiles } from "#checker/incident/report/files.tsx";
import { listCauses } from "#checker/incident/wording/explanation.ts";
import { explainLogs, findSituation, readSituations } from "#test/checker/incident/helpers.ts";
import { assertTraceMatchesLogs } from "#test/checker/incident/reproduction/matching.ts";
import { readRecordedClusterRuns } from "#test/support/recorded-clusters.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { readCorpus } from "#test/tools/incidents/corpus.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";
import { UnreadableLogsError } from "#traces/logs/parse/errors.ts";
import { readLogs } from "#traces/logs/parse/read-logs.ts";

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
  ["timers-differ", /The timers are unequal/, /take over|handed over/],
  ["prevote-mixed", /PreVote is enabled on elm and fir, but not on oak/, /timers are/],
  ["cut-link", /cp1 can depose it.*Enable PreVote/s, /lost \d+ election/],
  ["separate-wal", /more than an election problem/, /etcd exited.*etcd exited/s],
  ["restored-alone", /cp1 was restored from a snapshot/, /PreVote/],
  ["two-empty-last", /cp1 started without data/, /PreVote/],
  [
    "slow-first-election",
    /no stable leader for at least 16\.4 s.*cp2 and cp3 could not reach cp1/s,
    /no line shows|before the logs/,
  ],
  ["survivor-stopped", /No line names a leader after/, /Enable PreVote/],
  ["next-log-missing", /m3 had no leader/, /no stable leader/],
  [
    "blocker-without-leader",
    /restart m3 with the change as soon as.*wait until every member/s,
    /Begin only when/,
  ],
  ["only-startup-lines", /cp1 and cp2 started, and found no leader/, /second cluster/],
  [
    "follower-still-cut-off",
    /--pre-vote.*^Begin only when cp2 has a leader again.*^Before each restart, wait until every member is healthy/ms,
    /do not show wh(ich|ether)/,
  ],
  [
    "majority-loses-power",
    /cp4 and cp5 had no leader for at least 24 s.*cp1 restarted.*cp2 started/s,
    /do not show whether/,
  ],
  ["rejoin-without-its-log", /add the log of/, /rejoined|PreVote/],
  ["replaced-under-its-name", /etcd exited: "discovery failed/, /several member IDs/],
  ["pasted-stall", /An unidentified member .* 12\.1 s .*"slow fdatasync"/, /waited for its disk/],
  ["expired-client-certificate", /client endpoint.*certificate has expired/, /no line shows/],
  [
    "partition-during-maintenance",
    /cp5 had exited.*cp1 and cp2 lost contact with cp3 and cp4/s,
    /cp5 closed/,
  ],
  ["member-hides-cluster", /^etcd 3\.5\.30: no stable leader for at least 17\.9 s/, /followed m1/],
  ["exit-then-hung-leader", /no stable leader .*, until the logs end.*m2 had exited/s, /PreVote/],
  ["restart-after-recovery", /no stable leader for at least 70 s after m1 rejoined/, /98 s/],
  ["lone-voter-restarts", /m1 timed out and won/, /without winning/],
  ["wording-before-3.1", /9 Raft lines are cut.* or in an unknown wording/, /leader/],
  [
    "leader-hangs-in-shutdown",
    /no stable leader for at least 31 s.*m1 was stopped at 12:38:22/s,
    /had exited/,
  ],
  ["hung-disk-then-reset", /do not show why m3 was silent/, /conflict|more than an election/],
  [
    "hung-disks-of-followers",
    /heard from no quorum\.\nThe logs do not show why\./,
    /still believed/,
  ],
  [
    "saturated-uplink",
    /no stable leader.*\nm2 heard nothing from the leader, m1/,
    /m1 had no leader/,
  ],
  ["saturated-uplink-3.4", /m2 reached a higher term/, /rejoined|kept the others/],
  [
    "all-disks-slow",
    /^.*\nThe leader, m1, waited for its disk for 3\.0 s\.\nMeanwhile m3 [^]* m1 ignored its vote[^]*why m1 and m2 had to wait/,
    /The others|Enable PreVote|do not show/,
  ],
  ["added-voter", /196a012a84fd87bd had just been added/, /do not show/],
  ["hung-disk-of-leader", /do not show why m2 was silent\. A hanging disk/, /add the log/],
  ["hung-followers-killed", /do not show why\./, /PreVote/],
  ["stall-then-partition", /m2 reported .* its disk for 1\.2 s/, /Find out why/],
  ["leader-log-before-restart", /do not show why m1 was silent.*\nIf the log of m1/, /was stopped/],
  ["leader-log-ends-early", /If the log of m2 goes on/, /To learn more/],
  ["hung-disk-in-one-file", /do not show why m1 was silent.*unidentified member/s, /add the/],
  ["one-dead-one-hung", /do not show why\..*m3 could not reach m1/s, /PreVote/],
  ["deposed-without-its-log", /no stable leader for at least 1\.6 s/, /PreVote/],
  ["oom-leader", /cp3 restarted 4 times\./, /more than an election/],
  ["voter-never-started", /had just been added/, /do not show why/],
] as const)("%s: %s", async ([name, expected, unwanted]) => {
  const answer = await summarize(findSituation(name));
  expect(answer).toMatch(expected);
  expect(answer).not.toMatch(unwanted);
});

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

test("a replacement is quoted with a link, and without an order to stop writes", async () => {
  const screen = formatExplanation(await explainLogs(findSituation("healthy-replacement")));
  expect(screen).toMatch(/cp2 was removed.*etcd\.io/s);
  expect(screen).not.toMatch(/writes|Missing|Warning/);
});

test("an outage whose elections were not searched is not said to have none", async () => {
  const history = await readLogs(findSituation("second-voter-starts-late"));
  const { story, match } = (await explainIncident(history, {}, new Limits())).report;
  expect(story.at(-1)!.text).toBe("cp1 timed out and won term 3.");
  expect(match!.text).toMatch(/^No trace was sought/);
});

extendedTest("shorter timers are not advised if a hanging disk may be the cause", async () => {
  const history = await readLogs(findSituation("long-timers-hung-disk"));
  const incident = await explainIncident(history, {}, new Limits());
  const { remedies } = (await compareRemedies(incident, createLocalExecutor())).report;
  expect(remedies!.rows.map(({ id }) => id)).toContain("timers");
  expect(remedies!.fix).toBeNull();
});

slowTest("each situation gets the answer that was reviewed", async () => {
  const answers = [];
  for (const [name, logs] of Object.entries(readSituations()))
    answers.push(`# ${name}\n${await summarize(logs)}\n`);
  await expect(answers.join("\n")).toMatchFileSnapshot("answers.txt");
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
  "the chart of a handover ends before the next, which follows within a second",
  async () => {
    const { chart } = await readChart("unknown-flag-3.1", 1);
    expect(chart).toMatch(/The logs, from [\d:]+1 election round, 1 step-down, \S+ becomes leader/);
  },
);
