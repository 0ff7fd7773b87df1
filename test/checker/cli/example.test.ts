/** Tests `quorate example`, which copies the shipped examples. */

import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { repositoryRoot } from "#test/support/repository.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";

const examples = join(repositoryRoot, "checker/examples");

test("every name in the list can be copied", async (context) => {
  const { out } = await runQuorate("example");
  const names = out
    .split("\n\n")[0]!
    .replaceAll(/^\w+/gm, "")
    .trim()
    .split(/[,\s]+/);
  expect(names).toEqual(expect.arrayContaining(["etcd/", "bugs/", "paper-raft.mjs"]));

  const directory = createTempDirectory(context);
  for (const [i, name] of names.entries())
    expect(await runQuorate("example", name, join(directory, `${i}`))).toMatchObject({ err: "" });
});

test("the files of a folder go into the directory", async (context) => {
  const directory = createTempDirectory(context);
  const { code, out } = await runQuorate("example", "etcd", directory);
  expect(code).toBe(0);
  expect(out).toContain(join(directory, "go.mod"));
  expect(readdirSync(directory)).toStrictEqual(readdirSync(join(examples, "adapters/etcd")));
});

test.for(["tie-break", "tie-break.variant.ts", "variants/tie-break"])(
  "%s is a module, which comes with the one that it imports",
  async (name, context) => {
    const directory = createTempDirectory(context);
    await runQuorate("example", name, directory);
    expect(readdirSync(directory)).toStrictEqual(["priority.variant.ts", "tie-break.variant.ts"]);
  },
);

test("an edited copy stops the command before it writes anything", async (context) => {
  const directory = createTempDirectory(context);
  const edited = join(directory, "priority.variant.ts");
  await runQuorate("example", "priority", directory);
  expect((await runQuorate("example", "priority", directory)).code).toBe(0);

  writeFileSync(edited, "mine");
  const { code, err } = await runQuorate("example", "tie-break", directory);
  expect([code, err]).toStrictEqual([2, expect.stringContaining(`${edited} exists already`)]);
  expect(readdirSync(directory)).toStrictEqual(["priority.variant.ts"]);
  expect(readFileSync(edited, "utf8")).toBe("mine");
});

test("a name that fits none or several, and a file as the directory, are errors", async (context) => {
  const file = join(createTempDirectory(context), "file");
  writeFileSync(file, "");
  const explain = async (...args: string[]) => (await runQuorate("example", ...args)).err;
  expect(await explain("witnes", file)).toContain("Did you mean witness");
  expect(await explain("../api.ts", file)).toContain("unknown example");
  expect(await explain("README", file)).toMatch(/can be README\.md.* or .*bugs\/README\.md/);
  expect(await explain("witness", file)).toContain(`cannot write to ${file}`);
});
