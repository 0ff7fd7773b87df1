/** Tests the exit codes, reports and errors of `quorate validate`. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { expect, test } from "vitest";

import { UsageError } from "#traces/util/usage-error.ts";
import type { ValidateLogsCommandOptions } from "#checker/cli/commands/validate-logs.ts";
import { validateFiles } from "#checker/cli/commands/validate-run.ts";
import { parseDocument } from "#traces/format/read.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { findRecording } from "#test/checker/analysis/incident/helpers.ts";
import { logValidationReportSchema } from "#traces/format/validation-report.ts";

const incident = join(dirname(fileURLToPath(import.meta.url)), "incident.txt");
const options: ValidateLogsCommandOptions = {
  member: [],
  format: "text",
  maxSeconds: 60,
};

async function run(
  paths: readonly string[],
  overrides: Partial<ValidateLogsCommandOptions>,
): Promise<{ readonly code: number; readonly out: string }> {
  const lines: string[] = [];
  const code = await validateFiles(paths, { ...options, ...overrides }, (text) => lines.push(text));
  return { code, out: lines.join("\n") };
}

test("prints a valid report and exits 0", async () => {
  const result = await run([incident], { format: "json" });
  expect(result.code).toBe(0);
  const parsed = parseDocument(logValidationReportSchema, result.out);
  expect.assert(parsed.ok, parsed.ok ? "" : parsed.error);
  expect(parsed.value.verdict).toBe("consistent");
});

test("says what it checked, and what it did not", async () => {
  const { out } = await run([incident], {});
  expect(out.replaceAll(/\s+/g, " ")).toMatch(
    /^The logs violate none of 9 invariants.* lines: ElectionSafety, .* not matched with the model/,
  );
});

test("throws UsageError for unreadable logs and invalid options", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  const empty = join(directory, "empty.log");
  writeFileSync(empty, "not a Raft log\n");
  const cases: readonly (readonly [
    readonly string[],
    Partial<ValidateLogsCommandOptions>,
    RegExp,
  ])[] = [
    [["nowhere.log"], {}, /nowhere\.log/],
    [[empty], {}, /empty\.log/],
    [[incident], { member: ["mn-0"] }, /--member mn-0: expected NAME=ID with a hexadecimal ID/],
  ];
  for (const [paths, overrides, expected] of cases) {
    const running = run(paths, overrides);
    await expect(running).rejects.toThrow(UsageError);
    await expect(running).rejects.toThrow(expected);
  }
});

test("does not exit 0 if a log of another cluster is left unchecked", async (context) => {
  const directory = createTempDirectory(context);
  // Under one name or URL, the later log would be that of the same member with new data.
  for (const seed of [4021506, 4021510])
    writeFileSync(
      join(directory, `${seed}.log`),
      findRecording(seed).logs[0]!.text.replaceAll(/kv|http:\/\//g, `$&${seed}-`),
    );
  const { code, out } = await run([directory], {});
  expect(code).toBe(3);
  expect(out.replaceAll(/\s+/g, " ")).toMatch(/the check stopped at .* ran in a second cluster/);
});
