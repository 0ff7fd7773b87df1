/** Tests `quorate example`, which copies the shipped examples. */

import { spawnSync } from "node:child_process";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { bundledCliCommand } from "#test/support/processes.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { skipOnWindows } from "#test/support/windows.ts";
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

test.for([
  ["kit.py", ["kit.py", "kit_protocol.py"]],
  ["kit.mts", ["kit-protocol.mts", "kit.mts"]],
  ["kit.rs", ["kit.rs", "kit/protocol.rs"]],
  ["model", ["model.mjs", "typescript/kit-protocol.mts", "typescript/kit.mts"]],
] as const)("%s comes with all files of its kit", async ([name, files], context) => {
  const directory = createTempDirectory(context);
  const { out } = await runQuorate("example", name, directory);
  expect(out.trim().split("\n")).toEqual(
    expect.arrayContaining(files.map((file) => join(directory, file))),
  );
  expect(out).not.toMatch(/raft\.|adapter\.|main\.rs/);
});

slowTest("a failed write leaves no cut file, so a second try works", async (context) => {
  skipOnWindows(context, "Windows cannot limit the size of a file");
  const directory = createTempDirectory(context);

  // The limit is in blocks of 512 bytes. It lets adapter.py through, but not kit.py.
  const command = [...bundledCliCommand, "example", "python", directory];
  const { status, stderr } = spawnSync("sh", ["-c", 'ulimit -f 16; exec "$@"', "sh", ...command]);
  expect([status, String(stderr)]).toStrictEqual([2, expect.stringContaining("cannot write to")]);
  expect(readdirSync(directory)).toStrictEqual(["adapter.py"]);

  expect((await runQuorate("example", "python", directory)).code).toBe(0);
});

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
