/** Tests the causes that are more than an election: slow networks, removals, full disks and wrong clocks. */

import { expect, test } from "vitest";

import { judgeIncident } from "#checker/analysis/incident/incident.ts";
import { listCauses } from "#checker/analysis/incident/wording/explanation.ts";
import { explainLogs, findSituation } from "#test/checker/analysis/incident/helpers.ts";
import {
  bootstrap,
  campaign,
  refusedBy,
  stop,
  writeLogs,
  type Step,
} from "#test/checker/analysis/incident/script.ts";
import type { RecordedLogFile } from "#test/tools/incidents/recording.ts";

async function explain(logs: readonly RecordedLogFile[]) {
  const report = await explainLogs(logs);
  const causes = listCauses(report).map(({ text }) => text);
  return { report, cause: causes.join(" "), verdict: judgeIncident(report) };
}

test("a leader of 3.7 that was cut off follows its successor again", async () => {
  const { report, verdict } = await explain(findSituation("deaf-leader-3.7.5"));
  expect(report.outages.filter(({ isOngoing }) => isOngoing)).toEqual([]);
  expect(verdict).toBe("pass");
});

test("that holds without start-up lines, and whichever response carried the term", async () => {
  const logs = findSituation("deaf-leader-3.7.5").map(({ name, text }) => ({
    name,
    text: text
      .replaceAll(/.*"etcd-version".*\n|"caller":"[^"]*",/g, "")
      .replaceAll("MsgPreVoteResp message with higher", "MsgAppResp message with higher"),
  }));
  const { report } = await explain(logs);
  expect(report.outages).toMatchObject([{ isOngoing: false }]);
});

test("a release that is newer than the model is not advised to upgrade", async () => {
  const logs = findSituation("pauses-3000-noprevote-3.5.30").map(({ name, text }) => ({
    name,
    text: text.replaceAll("3.5.30", "3.99.0"),
  }));
  const { report } = await explain(logs);
  expect(report.fixes.join()).toContain("Set --pre-vote on every member.");
});

test("a log that ends in the middle of a step shows that step as the last", async () => {
  const { report } = await explain(findSituation("first-alone"));
  expect(report.lastFacts.map(({ text }) => text)).toEqual([
    "a campaigned at 16:03:24.",
    "b started at 16:06:57.",
    "c followed a in term 149 at 16:09:13.",
  ]);
});

test("a slow network is blamed, with its round trip", async () => {
  const { cause, report } = await explain(findSituation("slow-network-3.5.30"));
  expect(cause).toMatch(/1\.8 s or more for a round trip.* timeout of 1\.0 s.* network delayed/);
  expect(report.fixes.join()).toContain("network was slow");
});

test("the network is not blamed for the round trips of slow disks", async () => {
  const { cause, report } = await explain(findSituation("disks-900-3.7.5"));
  expect(cause).toContain("2.0 s or more for a round trip");
  expect(cause + report.fixes.join()).not.toMatch(/network (?:delayed|was slow)/);
});

test.for(["disks-900-3.7.5", "pauses-3000-noprevote-3.5.30"])(
  "nor is it in %s if no line reports a stall",
  async (name) => {
    const logs = findSituation(name).map((log) => ({
      ...log,
      text: log.text.replaceAll(/.*(?:heartbeat on time|slow fdatasync).*\n/g, ""),
    }));
    const { outages } = await explainLogs(logs);
    expect(outages.length).toBeGreaterThan(0);
    for (const i of outages.keys())
      expect(JSON.stringify(await explainLogs(logs, { outage: i + 1 }))).not.toContain(
        "network delayed",
      );
  },
);

test("a removal that left two voters is a part of the cause", async () => {
  const { cause, report, verdict } = await explain(findSituation("removed-while-down-3.7.5"));
  expect(cause).toContain("Only 2 voters remained after etcd-1 was removed at 10:11:39");
  expect(report.lastFacts[0]?.text).toContain("etcd-1 learned that it had been removed");
  expect(verdict).toBe("pass");
});

test("a removal that left three voters is not", async () => {
  const { cause, report } = await explain(findSituation("removed-members"));
  expect(cause).not.toContain("removed");
  expect(report.unexplained).toHaveLength(5);
});

test("the leader's full disk is the cause", async () => {
  const { cause, report } = await explain(findSituation("diskfull"));
  expect(cause).toContain("The disk of cp2 was full.");
  expect(report.unexplained).toEqual([]);
});

const fullDisk = ["panic: write /var/lib/etcd/member/wal/0.wal: no space left on device"];
const campaignsOfC = [3, 4, 5].map((term) => campaign(5 + 2 * term, "c", term));

test.for<[string, string[], string]>([
  ["two full disks", fullDisk, "The disks of a and b were full."],
  ["a full disk and a stop", stop, "The disk of b was full."],
])("%s can take the quorum", async ([, endOfA, expected]) => {
  const exits: Step[] = [
    [5, "b", fullDisk],
    [10, "a", endOfA],
    [10.1, "c", refusedBy("a")],
  ];
  const { cause } = await explain(writeLogs(...bootstrap, ...exits, ...campaignsOfC));
  expect(cause).toContain(expected);
});

test("a full disk that cost no leader is only quoted", async () => {
  const { report } = await explain(writeLogs(...bootstrap, [5, "b", fullDisk]));
  expect(report.unexplained[0]?.text).toContain("no space left on device");
});

test("the times of three time zones are told on one clock", async () => {
  const { report } = await explain(findSituation("paused-leader-skewed-clock-3.4.23"));
  const warnings = report.warnings.map(({ text }) => text).join(" ");
  expect(warnings).toContain(
    "Compared with etcd-1, etcd-2 is about 1 h ahead and etcd-3 is about 5 h behind",
  );
  expect(warnings).toContain("lost contact with etcd-1 at 10:05:18");
  expect([report.outages[0]?.time, report.story[0]?.time]).toEqual(["10:05:14", "10:05:14"]);
});

test.for([
  ["a wrong clock", -47_000, "Z", "47 s behind"],
  ["a stated time zone", 19_800_000, "+05:30", "5 h 30 min ahead"],
  ["an unstated time zone", -8 * 3_600_000, "Z", "8 h behind"],
] as const)("%s changes nothing but a warning", async ([, shiftMs, zone, difference]) => {
  const logs = findSituation("removed-while-down-3.7.5");
  const shift = (time: string) => new Date(Date.parse(`${time}Z`) + shiftMs).toISOString();
  const { report: original } = await explain(logs);

  for (const [i, { name, text }] of logs.entries()) {
    const shifted = text.replaceAll(
      /"ts":"([^.]+)(\.\d+)Z"/g,
      (_, time: string, fraction: string) => `"ts":"${shift(time).slice(0, 19)}${fraction}${zone}"`,
    );
    const { report } = await explain(logs.with(i, { name, text: shifted }));
    const [note, ...warnings] = report.warnings;
    expect(note?.text).toContain(`etcd-${i + 1} is about ${difference}.`);
    expect({ ...report, warnings }).toEqual(original);
  }
});
