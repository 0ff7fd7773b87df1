/** A mistake in the selection of tests would leave thousands of them out, and every run green. */

import { execFileSync } from "node:child_process";

import { expect, test } from "vitest";

import { repositoryRoot } from "#test/support/repository.ts";

test.for([
  ["test", ["fast"]],
  ["test:slow", ["fast", "slow"]],
  ["test:all", ["fast", "slow", "extended"]],
] as const)("npm run %s runs the suites %s", ([script, suites]) => {
  const args = ["run", "-s", script, "--", "test/support/suite.test.ts", "--reporter", "verbose"];
  const output = execFileSync("npm", args, { cwd: repositoryRoot, encoding: "utf8" });
  expect(output.match(/\w+(?= suite is selected)/g)).toStrictEqual(suites);
});
