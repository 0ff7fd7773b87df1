/** Tests the diagnosis on recordings of lost data, changed membership and crash loops. */

import { expect, test } from "vitest";

import { describeIncident } from "#checker/incident/render/findings.ts";
import { readLogHistoryOrThrow, reproduceOutage } from "#test/checker/incident/helpers.ts";
import { slowTest } from "#test/support/suite.ts";
import { readArchive } from "./samples.ts";

const recordings = readArchive("lost-data");

/** Reads a recording, keeping only the lines that pass a test. */
function read(name: string, keeps: (line: string) => boolean = () => true) {
  const { logs } = recordings.find((recording) => recording.name === name)!;
  return readLogHistoryOrThrow(
    ...logs.map((log) => ({ ...log, text: log.text.split("\n").filter(keeps).join("\n") })),
  );
}

const diagnose = async (...args: Parameters<typeof read>) => describeIncident(await read(...args));

test.for([
  ["oom-follower", "etcd 3.6.17: cp1 is in a crash loop; the logs show no outage"],
  [
    "oom-leader",
    "etcd 3.7.4: cp3 is in a crash loop; no stable leader for 1.8 s after cp3 went down",
  ],
  [
    "wiped-first",
    "etcd 3.6.17: cp1 has lost its data; the logs show no outage longer than a handover",
  ],
  [
    "removed-rotated",
    "etcd 3.6.17: cp1 was removed, but is still being started; the logs show no outage",
  ],
  [
    "repaired",
    "etcd 3.5.36: no stable leader for between 3.6 s and 25 s after the quorum was lost",
  ],
  [
    "zone-rotated",
    "etcd: no stable leader for at least 1.0 s after cp5 lost contact with its quorum",
  ],
  [
    "zone",
    "etcd 3.5.36: no stable leader for about 5.0 s after cp1 and cp5 were cut off from the others",
  ],
  ["short-timeout", "etcd: no leader since 10:00:12, for at least 4 s. The outage goes on."],
] as const)("the headline of %s", async ([name, title]) => {
  expect((await diagnose(name)).title).toBe(title);
});

test("a crash loop counts every exit, and needs three", async () => {
  const { findings } = await diagnose("oom-follower");
  expect(findings.failures?.map(({ message }) => message)).toEqual([
    "cp1 went down 4 times from 04:37:48 to 04:38:15, and logged no request to stop.",
  ]);
  const twoExits = await diagnose("oom-follower", (line) => !/T04:38:(0[5-9]|[1-5])/.test(line));
  expect(twoExits.findings.downtimes).toHaveLength(2);
  expect(twoExits.memberFaults).toEqual([]);
});

test("a crash loop is over once the member has run for ten minutes", async () => {
  const { logs } = recordings.find(({ name }) => name === "oom-follower")!;
  const later = `{"level":"info","ts":"2027-01-01T04:49:00.000000Z","msg":"peer became active","peer-id":"81cd9630b2bdf3ff"}\n`;
  const history = await readLogHistoryOrThrow(
    ...logs.map((log) => (log.name.startsWith("cp1") ? { ...log, text: log.text + later } : log)),
  );
  expect(describeIncident(history).memberFaults).toEqual([]);
});

test.for([
  ["01T04:40", "cp1 is in a crash loop"],
  ["03T04:40", "cp1 is down after a crash loop"],
] as const)("if a crashing member is still down on %s, %s", async ([time, clause]) => {
  const { logs } = recordings.find(({ name }) => name === "oom-follower")!;
  const later = `{"level":"info","ts":"2027-01-${time}:00.000000Z","msg":"peer became active","peer-id":"81cd9630b2bdf3ff"}`;
  const untilLastExit = logs.map(({ name, text }) => {
    const lines = text.split("\n").filter((line) => !/T04:(38:(1[6-9]|[2-5])|39)/.test(line));
    return { name, text: [...lines, name.startsWith("cp1") ? "" : later].join("\n") };
  });
  expect(describeIncident(await readLogHistoryOrThrow(...untilLastExit)).title).toContain(clause);
});

test("the initial voters of a wiped member are not the cluster's", async () => {
  expect((await diagnose("wiped-first")).latest.listVoters(Infinity)).toHaveLength(3);
});

test("members that fail before they log an ID count against the quorum", async () => {
  const { title, findings } = await diagnose("lost-db-rotated");
  expect(title).toBe((await diagnose("lost-db")).title);
  expect(findings.outages.map(({ cause }) => cause.kind)).toEqual(["fatalError"]);
  expect(findings.end.state).toBe("none");
});

test("a removed member that elects itself is a second cluster, and deposes nobody", async () => {
  const { findings } = await diagnose("split-after-readd");
  expect(findings.end.message).toBe(
    "At the end of their logs, cp2 leads cp3, and cp1 leads alone.",
  );
  expect(findings.outages.map(({ cause }) => cause.kind)).toEqual(["transfer"]);
});

test("unequal timers are the cause of an outage in which one member keeps campaigning", async () => {
  const { outages } = (await diagnose("short-timeout")).findings;
  expect(outages.map(({ cause }) => cause.differences?.[0]?.setting)).toEqual(["electionMs"]);
});

slowTest("a trace is not said to stop members whose logs show no exit", async () => {
  const { message } = (await reproduceOutage(await read("zone")))!;
  expect(message).toContain("The match assumes that cp2, cp3 and cp4 lose contact with the others");
});
