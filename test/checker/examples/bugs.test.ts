/** Runs the commands in checker/examples/bugs/README.md, and checks the verdicts that it states. */

import { readdirSync } from "node:fs";
import { join } from "node:path";

import { uniqBy } from "es-toolkit";
import { expect, test } from "vitest";

import type { CheckReport } from "#checker/model-check/check/report/schema.ts";
import { refuteUnsafeStart } from "#checker/core/exhaustive/invariants/unsafe-start.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { bugsDirectory, knownBugs } from "./known-bugs.ts";

/** Runs `quorate check`, and returns its one row with the names of the violated properties. */
async function check(variant: string, options: readonly string[]) {
  const { out, err } = await runQuorate("check", variant, ...options, "--json", "--quiet");
  expect(out, err).not.toBe("");
  const row = (JSON.parse(out) as CheckReport).summary[0]!;
  const names = Object.keys(row.properties);
  return { ...row, violated: names.filter((name) => row.properties[name]!.verdict === "violated") };
}

// The row that is left out takes twice as long as all the others together.
const cheapBugs = knownBugs.filter(({ title }) => !title.includes("retried ReadIndex"));
const onePerProperty = uniqBy(cheapBugs, ({ violates }) => violates[0]);

for (const bug of knownBugs) {
  const { title, variant, options, violates, fixedVariant } = bug;
  const defineTest = onePerProperty.includes(bug) ? slowTest : extendedTest;
  defineTest(`known bug: ${title}`, async () => {
    const asked = options[options.indexOf("--property") + 1]!;
    expect(violates[0]).toBe(asked);
    // A further violation would mean that the example fails for another reason than the one it tells.
    const broken = await check(variant, options);
    expect([broken.verdict, ...broken.violated]).toStrictEqual(["fail", ...violates]);

    if (fixedVariant === null) return;
    const fixed = await check(fixedVariant, options);
    expect([fixed.verdict, fixed.properties[asked]!.verdict]).toStrictEqual(["pass", "holds"]);
  });
}

const files = readdirSync(bugsDirectory).filter((name) => name !== "README.md");

test.for(files.filter((name) => name.endsWith(".scenario.json")))("%s starts safe", (name) => {
  const { scenario, ...setup } = buildModel("etcd-3.6+joint", {
    scenario: join(bugsDirectory, name),
  });
  // A snapshot would hide a conflict between the entries that it replaces.
  const cluster = scenario.cluster?.map(({ compacted, ...member }) => member);
  const uncompacted = { ...setup, scenario: { ...scenario, ...(cluster && { cluster }) } };
  expect(refuteUnsafeStart(uncompacted, [])).toBeNull();
});

test("every example file is used by a row of the README", () => {
  const used = knownBugs.flatMap((bug) => [bug.variant, ...bug.options, bug.fixedVariant]).join();
  expect(files.filter((name) => !used.includes(name))).toStrictEqual([]);
});
