/** Runs the commands in checker/examples/bugs/README.md, and checks the verdicts that it states. */

import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { expect, test } from "vitest";

import type { CheckReport } from "#checker/check/report/schema.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";

const repositoryRoot = new URL("../../../", import.meta.url);
const directory = new URL("checker/examples/bugs/", repositoryRoot);
const readme = readFileSync(new URL("README.md", directory), "utf8");

/** Runs `quorate check` with `args`, and asserts the verdict of the property that they name. */
async function assertVerdict(args: readonly string[], verdict: string): Promise<void> {
  const property = args[args.indexOf("--property") + 1]!;
  const resolved = args.map((arg) =>
    arg.startsWith("checker/") ? fileURLToPath(new URL(arg, repositoryRoot)) : arg,
  );
  const { out, err } = await runQuorate("check", ...resolved, "--json", "--quiet");
  const command = `quorate check ${args.join(" ")}\n${err}`;
  expect(out, command).not.toBe("");
  const [row] = (JSON.parse(out) as CheckReport).summary;
  expect(row!.properties[property]!.verdict, command).toBe(verdict);
  expect(row!.verdict, command).toBe(verdict === "holds" ? "pass" : "fail");
}

const rows = readme.split("\n").filter((line) => line.includes(" --property "));

for (const row of rows) {
  const cells = row.split("|").map((cell) => cell.trim().replaceAll("`", ""));
  const [, title, , command, verdict, fixedVariant, fixedVerdict] = cells;
  // This row takes twice as long as all the others together.
  const defineTest = title!.includes("retried ReadIndex") ? extendedTest : slowTest;
  defineTest(`known bug: ${title}`, async () => {
    const [variant, ...options] = command!.split(" ");
    await assertVerdict([variant!, ...options], verdict!);
    if (fixedVariant !== "none")
      await assertVerdict([...fixedVariant!.split(" "), ...options], fixedVerdict!);
  });
}

test("every example file is used by a row of the README", () => {
  const unused = readdirSync(directory).filter(
    (name) => name !== "README.md" && !rows.some((row) => row.includes(`/${name}`)),
  );
  expect(unused).toStrictEqual([]);
});
