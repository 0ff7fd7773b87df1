/** Runs the table of methods in checker/README.md: each question with its method, and without. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";

import { uniq } from "es-toolkit";
import { test, vi } from "vitest";

import { methodOrder } from "../../../checker/check/order.ts";
import type { CheckReport } from "../../../traces/format/documents.ts";
import { repositoryRoot } from "../../support/repository.ts";
import { runQuorate } from "../cli/in-process.ts";

const readme = readFileSync(join(repositoryRoot, "checker/README.md"), "utf8");
const rows = [...readme.matchAll(/^\| `(\S+)` \|.*\| `(.+)` \| (holds|violated|estimated) \|$/gm)];

async function decide(question: string) {
  const args = question
    .split(" ")
    .map((arg) => (arg.includes("/") ? join(repositoryRoot, arg) : arg));
  const { out, err } = await runQuorate("check", ...args, "--format", "json", "--quiet");
  assert.equal(err, "");
  const { results } = JSON.parse(out) as CheckReport;
  return results.find(({ verdict }) => verdict === "violated") ?? results[0];
}

test("the table lists every method, in order", () => {
  assert.deepEqual(
    rows.map(([, name]) => name),
    uniq(methodOrder.map(({ name }) => name).toReversed()).toReversed(),
  );
});

for (const [, name, question, verdict] of rows) {
  test(`only ${name} decides ${question}`, async () => {
    const result = await decide(question!);
    assert.deepEqual([result?.method, result?.verdict], [name, verdict]);
    for (const method of methodOrder.filter((method) => method.name === name))
      vi.spyOn(method, "run").mockImplementation(async () => ({ findings: [], searches: [] }));
    assert.notEqual((await decide(question!))?.verdict, verdict);
  });
}
