/** Tests the Fix on recordings of real servers in which advice could lose data. */

import { expect, test } from "vitest";

import { describeIncident } from "#checker/incident/render/findings.ts";
import { adviseOnOutage } from "#checker/incident/render/prevention.ts";
import { readArchive } from "#test/checker/incident/diagnosis/samples.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";

const recordings = [...readArchive("lost-data"), ...readArchive("repairs")];

/** @param edit - Changes the text of each file before it is read. */
async function advise(name: string, edit: (text: string, file: string) => string = (text) => text) {
  const { logs } = recordings.find((recording) => recording.name === name)!;
  const edited = logs.map((log) => ({ ...log, text: edit(log.text, log.name) }));
  const { findings, procedures } = describeIncident(await readLogHistoryOrThrow(...edited));
  return { fix: findings.remedy ?? "", procedures };
}

const copyBeforeStart =
  "Before you start or reconnect a member, copy its data directory, and check that the running members still have your data.";

test.for([
  ["wiped-first", "replaceMember", "If the data of cp1 is really gone"],
  ["wiped", "replaceMember", "its disk is mounted. If the data of cp1 is really gone"],
  ["restore-one", "replaceMember", "cp1 must be replaced, and must get no more writes"],
  ["split-after-readd", "replaceMember", "cp1 must be replaced, and must get no more writes"],
  ["removed-rotated", "replaceMember", "Stop cp1 and disable its service"],
  ["two-empty-current", "startMember", `cp3 is still down. ${copyBeforeStart}`],
  ["two-empty-rotated", "startMember", `cp2 is still down. ${copyBeforeStart}`],
  ["new-ip", "startMember", '"etcdctl member update"'],
  ["zone", "startMember", `cp5 is still cut off from the leader. ${copyBeforeStart}`],
  ["lost-db", "recoverWithoutQuorum", "too few members have their data"],
  ["lost-db-rotated", "recoverWithoutQuorum", "too few members have their data"],
  ["join-fails", "recoverWithoutQuorum", "Check its log, and the peer URL with which it was added"],
  ["3.7/two-wiped", "recoverWithoutQuorum", "Do not start or reconnect m3"],
  ["quota", "freeQuota", "check that NOSPACE is the only alarm, and save a snapshot"],
] as const)("%s selects %s", async ([name, procedure, sentence]) => {
  const { fix, procedures } = await advise(name);
  expect(procedures).toEqual([procedure]);
  expect(fix).toContain(sentence);
  expect(fix).not.toMatch(/move the leadership|needs nothing/);
});

test.for([
  ["oom-leader", /^Find out what keeps ending cp3: [^.]*\.$/],
  ["oom-follower", /^Find out what keeps ending cp1: [^.]*\.$/],
  ["client-cert", /^cp1 rejected a connection because a certificate has expired.*Renew it/],
  ["repaired", /^Find out why cp1 went down[^.]*\.$/],
] as const)("%s needs no procedure", async ([name, expected]) => {
  const { fix, procedures } = await advise(name);
  expect(procedures).toEqual([]);
  expect(fix).toMatch(expected);
});

test("a member that came back empty does not count toward a quorum, even before it panics", async () => {
  // m2 is stopped after its start with an empty directory, and before it hears from a leader.
  const stop = '{"level":"info","ts":"TIME","msg":"received signal; shutting down"}\n';
  const { fix } = await advise("3.7/one-wiped", (text, file) => {
    if (file !== "m2.log") return text;
    const [untilStart, time] = /^[^]*"ts":"([^"]+)".*newRaft.*\n/.exec(text)!;
    return untilStart + stop.replace("TIME", time!);
  });
  expect(fix).toContain("the cluster needs m3, with its data");
});

test("a member that cannot start for an unknown reason gets a way out", async () => {
  const { fix, procedures } = await advise("lost-db", (text) =>
    text.replaceAll("failed to find database snapshot file", "something new"),
  );
  expect(fix).toMatch(/^Remove the cause of the fatal error of cp2 and cp3/);
  expect(procedures).toEqual(["startMember"]);
});

test("a restore replaces the advice on its own outage, but not that on an earlier one", async () => {
  const { logs } = recordings.find(({ name }) => name === "3.7/all-restored")!;
  const diagnosis = describeIncident(await readLogHistoryOrThrow(...logs));
  const own = diagnosis.outages[diagnosis.analyzed!]!;
  const keep = expect.stringMatching(/^Keep the old data directories/) as string;
  expect(adviseOnOutage(own, diagnosis)).toEqual([keep]);

  const hourMs = 3_600_000;
  const cause = { kind: "unknown", sign: "none", members: [] } as unknown as typeof own.cause;
  const earlier = { ...own, cause, startMs: own.startMs - hourMs, endMs: own.endMs - hourMs };
  expect(adviseOnOutage(earlier, diagnosis)).toEqual([
    expect.stringMatching(/^Get the whole log/),
    keep,
  ]);
});
