/** The summary of `quorate test` says how much was tested, whatever the verdict. */

import { expect, test } from "vitest";

import { slowTest } from "#test/support/suite.ts";
import { testAdapter, testToy, textbookCommand, unwrap } from "./toy.ts";

const tooShort = "too short for systematic fault injection to inject any faults. Use more steps.";

test("warns if the search was too short to inject any fault", async () => {
  const { out } = await testAdapter("--steps 1500", textbookCommand("plain"));
  expect(unwrap(out)).toContain(tooShort);
  expect(unwrap(out)).toMatch(/Fault injection \d+ runs, which tried 0 of the [\d,]+ cases/);
  expect(out.split("\n").filter(({ length }) => length > 80)).toStrictEqual([]);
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
