/** Runs the commands in checker/examples/bugs/README.md, and checks the verdicts that it states. */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";

import { test } from "vitest";

import { directory, rows, smallScenarios, testKnownBugs } from "./bugs.support.ts";

testKnownBugs((row) => smallScenarios.test(row));

test("every example file is used by a row of the README", () => {
  const unused = readdirSync(directory).filter(
    (name) => name !== "README.md" && !rows.some((row) => row.includes(`/${name}`)),
  );
  assert.deepEqual(unused, []);
});
