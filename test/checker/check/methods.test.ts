/** Runs the table of methods in checker/README.md: each question with its method, and without. */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { camelCase, chunk } from "es-toolkit";
import { expect, test, vi } from "vitest";

import type { CheckOptions } from "#checker/check/check-options.ts";
import * as choice from "#checker/check/methods.ts";
import { methods, isAsked, planFor, runPlan } from "#test/support/plan.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest } from "#test/support/suite.ts";

const readme = readFileSync(join(repositoryRoot, "checker/README.md"), "utf8");
const rows = [...readme.matchAll(/^\| `(\S+)` \|.*\| `(.+)` \| (holds|violated|estimated) \|$/gm)];

/** A user's limit is a time. This one is the same on every machine, and for every row. */
const rivalStates = 50_000;

async function decide(question: string, maxStates?: number) {
  const [variant, ...args] = question
    .split(" ")
    .map((arg) => (arg.includes("/") ? join(repositoryRoot, arg) : arg));
  const options = chunk(args, 2).map(([flag, text]) => {
    if (flag === "--property") return ["properties", [text]];
    if (flag === "--set") return ["set", text!.split(",")];
    return [camelCase(flag!), /^\d+$/.test(text!) ? Number(text) : text];
  });
  const plan = planFor(variant!, Object.fromEntries(options) as CheckOptions);
  const asked = plan.tasks
    .filter(isAsked)
    .map((task) => (maxStates ? { ...task, maxStates } : task));
  const { results } = await runPlan(
    asked.length > 0 ? { ...plan, tasks: asked, omitted: [] } : plan,
  );
  return results.find(({ verdict }) => verdict === "violated") ?? results[0];
}

test("the table lists every method of check", () => {
  const listed = methods.filter(({ name }) => name !== "repetition");
  expect(new Set(rows.map(([, name]) => name))).toStrictEqual(
    new Set(listed.map(({ name }) => name)),
  );
});

for (const [, name, question, verdict] of rows) {
  extendedTest(`only ${name} decides ${question}`, async () => {
    expect(question!).not.toMatch(/--max-(states|seconds)/);
    const result = await decide(question!);
    expect([result?.method, result?.verdict]).toStrictEqual([name, verdict]);
    // The proof without tick counters never reports a violation, and is slow to give up.
    const disabled = verdict === "violated" ? [name, "untimed"] : [name];
    const { selectMethods } = choice;
    vi.spyOn(choice, "selectMethods").mockImplementation((...args) =>
      selectMethods(...args)
        .filter((method) => !disabled.includes(method.name))
        // A search for other properties cannot decide this one.
        .map((method) => ({
          ...method,
          run: async (task, ...rest) =>
            task.properties.some(({ name }) => name === result!.property)
              ? method.run(task, ...rest)
              : { findings: [], searches: [] },
        })),
    );
    const rival = await decide(question!, rivalStates);
    expect(["holds", "violated", "estimated"], rival?.method).not.toContain(String(rival?.verdict));
  });
}
