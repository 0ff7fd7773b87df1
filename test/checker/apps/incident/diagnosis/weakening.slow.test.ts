/** The slow case of weakening.test.ts. */

import { expect, test } from "vitest";

import { readIncidentCorpus } from "../../../../tools/incidents/recording.ts";
import { gradeCuts } from "../../../../tools/incidents/weakening.ts";

test("no cut of a recorded outage tells another story, except for holes in the middle", async () => {
  const { wrong, useful } = await gradeCuts(
    readIncidentCorpus().map(({ logs, truth }) => ({
      name: String(truth.schedule.seed),
      logs,
      startMs: truth.startMs,
    })),
  );
  // In these, a hole swallows the end of an election, and most members log no term after it.
  expect(Object.keys(wrong), JSON.stringify(wrong)).toEqual(
    [11069, 9103, 9201, 9208].map((seed) => `${seed}, without 30% to 70%`),
  );
  expect(useful).toMatchInlineSnapshot(`
    [
      "members: 427 outages, 371 causes",
      "end: 84 outages, 70 causes",
      "beginning: 95 outages, 92 causes",
      "middle: 21 outages, 21 causes",
      "filter: 204 outages, 115 causes",
      "mixed: 124 outages, 41 causes",
      "oneLog: 148 outages, 148 causes",
      "wrapped: 75 outages, 75 causes",
      "pager: 45 outages, 40 causes",
    ]
  `);
});
