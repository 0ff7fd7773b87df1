/** The slow case of weakening.test.ts. */

import { expect, test } from "vitest";

import { readIncidentCorpus } from "../../../../tools/incidents/recording.ts";
import { gradeCuts } from "../../../../tools/incidents/weakening.ts";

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
  expect(Object.keys(wrong), JSON.stringify(wrong)).toEqual(
    [11069, 9103].map((seed) => `${seed}, without 30% to 70%`),
  );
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
    ]
  `);
});
