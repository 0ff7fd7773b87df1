/** The summary of `quorate test` says how much was tested, whatever the verdict. */

import { expect, test } from "vitest";

import type { TestReport } from "#checker/real-code/report/schema.ts";
import { describeLivenessChecks } from "#checker/real-code/report/summary/liveness.ts";
import { slowTest } from "#test/support/suite.ts";
import { testAdapter, testToy, textbookCommand, unwrap } from "./toy.ts";

const tooShort = "too short for systematic fault injection to inject any faults. Use more steps.";

test("warns if the search was too short to inject any fault", async () => {
  const { out } = await testAdapter("--steps 1500", textbookCommand("plain"));
  expect(unwrap(out)).toContain(tooShort);
  expect(unwrap(out)).toMatch(/Fault injection \d+ runs, which tried 0 of the [\d,]+ cases/);
  expect(out.split("\n").filter(({ length }) => length > 80)).toStrictEqual([]);
});

test.for([
  [0, "It never had to wait for a leader."],
  [2, "It never needed more than 2 ticks to elect a leader."],
] as const)("describes a worst recovery of %i ticks", ([ticks, sentence]) => {
  const report = { recoveries: { runs: 1, stuck: 0, elections: 0, ticks } } as TestReport;
  expect(describeLivenessChecks(report)).toStrictEqual([
    `The cluster recovered once after faults stopped. ${sentence}`,
  ]);
});

slowTest("does not warn once a fault has been injected", async () => {
  const { out } = await testToy("--steps 8000 --members 3");
  expect(out).not.toContain("Warning");
  expect(unwrap(out)).toMatch(/which tried [1-9]\d* of the/);
});

slowTest("shows the coverage after a FAIL", async () => {
  const { out } = await testToy("--first", ["forgets-term"]);
  expect(unwrap(out)).toMatch(/^FAIL .* Search .* Coverage \d+ elections? won/);
});
