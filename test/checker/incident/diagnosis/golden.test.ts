/**
 * Runs the cases in golden.txt. A case has a `# title`, one or more `==> file <==` sections, a
 * `----` line and the expected statements. Run with `-u` to rewrite the expected
 * output, and review the diff before you commit it.
 */

import { readFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test } from "vitest";

import { readHistoryFromFiles } from "#traces/logs/parse/read-logs.ts";
import { describeIncident } from "#checker/incident/render/findings.ts";

const file = join(import.meta.dirname, "golden.txt");

const cases = readFileSync(file, "utf8")
  .split(/^# /m)
  .slice(1)
  .map((text) => {
    const [given = ""] = text.split(/^----\n/m);
    const [, ...logs] = given.split(/^==> (.*) <==\n/m);
    return { given, logs };
  });

/** @param logs - File names, each followed by the file's content. */
async function listStatements(logs: readonly string[]): Promise<string> {
  const read = await readHistoryFromFiles(
    logs.flatMap((name, i) => (i % 2 === 0 ? [{ name, text: logs[i + 1]! }] : [])),
  );
  if (!read.ok) return read.error;
  const { end, outages, downtimes, violations, notes, remedy } = describeIncident(
    read.value,
  ).findings;
  const courses = outages.flatMap((outage) => [
    outage,
    ...[outage.cause, ...outage.events].map((part) => ({
      message: `  ${part.message}${"details" in part ? ` ${part.details}` : ""}`,
    })),
  ]);
  const statements = [end, ...courses, ...downtimes, ...violations];
  return [...statements.map(({ message }) => message), ...notes, `Fix: ${remedy ?? "none"}`].join(
    "\n",
  );
}

test("each handwritten log gets the statements that were reviewed", async () => {
  const texts = [];
  for (const { given, logs } of cases)
    texts.push(`# ${given}----\n${await listStatements(logs)}\n`);
  await expect(texts.join("\n")).toMatchFileSnapshot(file);
});
