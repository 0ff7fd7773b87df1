/** Runs the table of methods in checker/README.md: each question with its method, and without. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { uniq } from "es-toolkit";
import { expect, vi } from "vitest";

import type { CheckReport } from "#checker/check/report/schema.ts";
import type { Method } from "#checker/core/findings/method.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest } from "#test/support/suite.ts";

const readme = readFileSync(join(repositoryRoot, "checker/README.md"), "utf8");
const rows = [...readme.matchAll(/^\| `(\S+)` \|.*\| `(.+)` \| (holds|violated|estimated) \|$/gm)];

/** A user's limit is a time. This one is the same on every machine, and for every row. */
const rivalStates = 500_000;

async function decide(question: string) {
  const args = question
    .split(" ")
    .map((arg) => (arg.includes("/") ? join(repositoryRoot, arg) : arg));
  const { out, err } = await runQuorate("check", ...args, "--format", "json", "--quiet");
  expect(err).toBe("");
  const { results } = JSON.parse(out) as CheckReport;
  return results.find(({ verdict }) => verdict === "violated") ?? results[0];
}

extendedTest("the table lists every method of check, in order", () => {
  const listed = Object.values<Method>(methods).filter(({ scopes }) => !scopes.includes("trace"));
  expect(rows.map(([, name]) => name)).toStrictEqual(
    uniq(listed.map(({ name }) => name).toReversed()).toReversed(),
  );
});

for (const [, name, question, verdict] of rows) {
  extendedTest(`only ${name} decides ${question}`, async () => {
    expect(question!).not.toMatch(/--max-(states|seconds)/);
    const result = await decide(question!);
    expect([result?.method, result?.verdict]).toStrictEqual([name, verdict]);
    // The proof without tick counters never reports a violation, and is slow to give up.
    const disabled = verdict === "violated" ? [name, "untimed"] : [name];
    for (const method of Object.values<Method>(methods)) {
      const run = method.run.bind(method);
      // A search for other properties cannot decide this one.
      vi.spyOn(method, "run").mockImplementation(async (task, ...rest) =>
        disabled.includes(method.name) ||
        !task.properties.some(({ name }) => name === result!.property)
          ? { findings: [], searches: [] }
          : run(task, ...rest),
      );
    }
    const rival = await decide(`${question} --max-states ${rivalStates}`);
    expect(["holds", "violated", "estimated"], rival?.method).not.toContain(String(rival?.verdict));
  });
}
