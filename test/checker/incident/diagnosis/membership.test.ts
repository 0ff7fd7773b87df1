/** Tests what the diagnosis says about recordings in which a member was added, replaced or damaged. */

import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { checkIncident } from "#checker/incident/diagnosis/incident.ts";
import { describeIncident } from "#checker/incident/render/findings.ts";
import { answerTask } from "#checker/plan/answer.ts";
import { readLogHistoryOrThrow } from "#test/checker/incident/helpers.ts";
import { readArchive } from "./samples.ts";

const recordings = readArchive("membership");

async function diagnose(name: string) {
  const { logs } = recordings.find((recording) => recording.name === name)!;
  return describeIncident(await readLogHistoryOrThrow(...logs));
}

test("a directory that lacks only its write-ahead log is not called empty", async () => {
  const { findings } = await diagnose("wal-deleted");
  expect(findings.failures?.[0]?.message).toMatch(/^cp2 cannot start: it finds no write-ahead log/);
});

test("a promotion that had to be repeated is not a serious warning", async () => {
  expect((await diagnose("replaced")).title).toBe("etcd 3.7.4: the logs show no outage");
});

test("a learner without a log is not called a voter", async () => {
  const { title } = await diagnose("learner-never-rotated");
  expect(title).toBe("etcd: the logs show no outage; 1 member has no log");
});

test("no log is missed of a member that has been replaced", async () => {
  const { title, findings } = await diagnose("replaced-rotated");
  expect(title).toBe("etcd 3.7.4: the logs show no outage");
  expect(findings.notes.join()).not.toContain("No log was given");
});

test("an outage whose start is uncertain by more than an election timeout has two bounds", async () => {
  // The leader was killed 12 s before the next election, but no line shows that before its restart.
  expect((await diagnose("empty-and-stale")).title).toContain("for between 7.1 s and 11.9 s");
});

test("a cluster whose members all came back empty is to be recovered from a backup", async () => {
  const { findings, procedures } = await diagnose("all-wiped");
  expect(procedures).toEqual(["recoverWithoutQuorum"]);
  expect(findings.remedy).toMatch(
    /^Every member came back empty.*backup.*copy every data directory/,
  );
});

test("the model is not asked about a state with a single voter", async () => {
  const diagnosis = await diagnose("forced-follower");
  const checked = await checkIncident(diagnosis, {}, [answerTask], new Limits());
  expect(checked.reproductions.get(checked.analyzed!)?.kind).toBe("found");
  expect([checked.model, checked.modelError]).toEqual([null, undefined]);
});

test("the moments of a failed start are not an outage", async () => {
  const { title, outages, findings } = await diagnose("wal-deleted-rotated");
  expect(outages).toEqual([]);
  expect(title).toBe("etcd 3.4.16: cp2 cannot start; it is unknown whether there was an outage");
  expect(findings.remedy).not.toContain("Get the whole log");
});

test("the headline says that an outage of unknown length and cause is over", async () => {
  expect((await diagnose("forced-stale")).title).toBe(
    "etcd 3.6.17: no stable leader for an unknown time, until cp2 was elected. A new history began.",
  );
});

test("a learner that never started is not to be started, and does not endanger the quorum", async () => {
  const { findings, procedures } = await diagnose("learner-never-rotated");
  expect([findings.remedy, procedures]).toEqual([null, []]);
});

test("the start-up warnings of a replaced member are as harmless as those of the others", async () => {
  const { logs } = readArchive("operations").find(({ name }) => name === "etcd-replaced-member")!;
  const { findings } = describeIncident(await readLogHistoryOrThrow(...logs));
  expect(findings.warnings.map(({ message }) => message).join()).not.toContain("simple token");
});
