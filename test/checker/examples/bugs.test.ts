/** Runs the commands in checker/examples/bugs/README.md, and checks the verdicts that it states. */

import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { expect, test } from "vitest";

import { decideVerdict } from "#checker/check/verdict.ts";
import type { CheckReport } from "#checker/check/report/schema.ts";
import { extendedTest, selectBySuite } from "#test/support/suite.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";

const repositoryRoot = new URL("../../../", import.meta.url);
const directory = new URL("checker/examples/bugs/", repositoryRoot);
const readme = readFileSync(new URL("README.md", directory), "utf8");

/** The fast suite checks the rows with these scenarios, and the slow suite checks the others. */
const smallScenarios =
  /longest-log-lowest-term|voter-terms-behind|leader-crashed|deaf-member|torn-vote|swapped-roles|uncommitted-removal|two-voters-replaced/;

/** Runs `quorate check` with `args`, and asserts the verdict of the property that they name. */
async function assertVerdict(args: readonly string[], verdict: string): Promise<void> {
  const property = args[args.indexOf("--property") + 1]!;
  const resolved = args.map((arg) =>
    arg.startsWith("checker/") ? fileURLToPath(new URL(arg, repositoryRoot)) : arg,
  );
  const { out, err } = await runQuorate("check", ...resolved, "--json", "--quiet");
  const command = `quorate check ${args.join(" ")}\n${err}`;
  expect(out, command).not.toBe("");
  const { results } = JSON.parse(out) as CheckReport;
  // A violation may come with others, but no other verdict may.
  const own = results.filter((result) => result.property === property || verdict !== "violated");
  expect(decideVerdict(own).culprit?.verdict ?? "holds", command).toBe(verdict);
}

const rows = readme.split("\n").filter((line) => line.includes(" --property "));

const isSelected = selectBySuite<(row: string) => boolean>({
  fast: (row) => smallScenarios.test(row),
  slow: (row) => !smallScenarios.test(row),
});

for (const row of rows.filter(isSelected)) {
  const cells = row.split("|").map((cell) => cell.trim().replaceAll("`", ""));
  const [, title, , command, verdict, fixedVariant, fixedVerdict] = cells;
  // This row takes twice as long as all the others together.
  const defineTest = title!.includes("retried ReadIndex") ? extendedTest : test;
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
