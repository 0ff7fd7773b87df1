/** Tests that no mistake on the command line prints the password of a URL. */

import { describe, expect, test } from "vitest";

import { createPasswordFilter } from "#checker/cli/output/passwords.ts";
import { runWithoutDefaults } from "./in-process.ts";

describe.for([
  "redis://:hunter2@127.0.0.1:1",
  "reddis://ci:hunter2@127.0.0.1:1",
  "redis://:a/b@hunter2@127.0.0.1:1",
  "redis://:hunter2,x@127.0.0.1:1",
  `redis://:hunter2${"x".repeat(300)}@127.0.0.1:1`,
  "redis://127.0.0.1:1?password=hunter2",
])("URL %#", (url) => {
  test.for([
    "check --queu=URL",
    "check -queue=URL",
    "check --queue= URL",
    "check URL",
    "check --jobs URL",
    "check --scenario URL",
    "check --property URL",
    "check --out URL --out b",
    "--queue=URL check",
    "URL",
    "worker URL",
    "worker --queue x --variant URL",
    "replay URL",
    "list URL",
  ])("%s", async (line) => {
    const args = line.split(" ").map((word) => word.replace("URL", url));
    const { code, out, err } = await runWithoutDefaults(...args);
    expect(code).toBe(2);
    expect(out + err).not.toContain("hunter2");
  });
});

test.for([
  "check --queue redis://ci:open hunter2@127.0.0.1:1",
  "check --queu=redis://:hunter2 x@127.0.0.1:1",
  "worker --queue redis://:open hunter2 now@127.0.0.1:1",
])("a password that the shell has split stays hidden: %s", async (line) => {
  const { code, out, err } = await runWithoutDefaults(...line.split(" "));
  expect(code).toBe(2);
  expect(out + err).not.toContain("hunter2");
});

test("a path with an @ is no password", () => {
  const paths = ["C:\\a\\@b\\c.mjs", "--out=C:\\a@b", "node_modules/@b/c.mjs"];
  expect(createPasswordFilter(paths)(paths.join(" "))).toBe(paths.join(" "));
});
