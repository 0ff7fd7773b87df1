/** Tests the parser of the lines in which a server describes itself. */

import { expect, test } from "vitest";

import { parseStartupEvents } from "#checker/analysis/logs/parse/startup-lines.ts";

test("the value of an option is not itself read as an option", () => {
  const args = ["etcd", "-name", "m1", "--data-dir", "name"];
  expect(parseStartupEvents("Running:", { args })).toContainEqual({ kind: "name", name: "m1" });
});
