/** The slow case of weakening.test.ts. */

import { expect, test } from "vitest";

import { readIncidentCorpus } from "#test/tools/incidents/recording.ts";
import { gradeCuts } from "#test/tools/incidents/weakening.ts";
import { readArchive } from "./samples.ts";

test("no cut of a recorded outage tells another story, except for holes that leave no mark", async () => {
  const { wrong, useful } = await gradeCuts(
    readIncidentCorpus().map(({ logs, truth }) => ({
      name: String(truth.schedule.seed),
      logs,
      startMs: truth.startMs,
    })),
  );
  // These holes swallow every line of the last terms. What is left could be the whole logs of a
  // paused follower (11069), or of a stalled leader that kept its term (9103).
  // Without its warnings, a log hides a slow shutdown (1059) and a stall (530045).
  expect(Object.keys(wrong), JSON.stringify(wrong)).toEqual([
    "1059, no warnings",
    "11069, without 30% to 70%",
    "530045, no warnings",
    "9103, without 30% to 70%",
  ]);
  expect(useful).toMatchInlineSnapshot(`
    [
      "members: 427 outages, 370 causes",
      "end: 105 outages, 80 causes",
      "beginning: 118 outages, 113 causes",
      "middle: 22 outages, 18 causes",
      "filter: 251 outages, 128 causes",
      "mixed: 124 outages, 41 causes",
      "oneLog: 148 outages, 148 causes",
      "wrapped: 75 outages, 75 causes",
      "pager: 45 outages, 39 causes",
      "joined: 147 outages, 147 causes",
      "bundle: 49 outages, 49 causes",
      "level: 33 outages, 33 causes",
      "joinedCut: 53 outages, 37 causes",
    ]
  `);
});

test("no cut of a cluster with a learner tells another story", async () => {
  const recordings = readArchive("failures").filter(({ name }) => name.includes("learner"));
  const { wrong, useful } = await gradeCuts(recordings.map((own) => ({ ...own, startMs: 0 })));
  expect(wrong).toEqual({});
  expect(useful).toMatchInlineSnapshot(`
    [
      "members: 42 outages, 42 causes",
      "end: 20 outages, 17 causes",
      "beginning: 12 outages, 12 causes",
      "middle: 3 outages, 2 causes",
      "filter: 36 outages, 10 causes",
      "mixed: 16 outages, 4 causes",
      "oneLog: 24 outages, 24 causes",
      "wrapped: 12 outages, 12 causes",
      "pager: 8 outages, 6 causes",
      "joined: 24 outages, 24 causes",
      "bundle: 8 outages, 8 causes",
      "level: 4 outages, 4 causes",
      "joinedCut: 8 outages, 4 causes",
    ]
  `);
});
