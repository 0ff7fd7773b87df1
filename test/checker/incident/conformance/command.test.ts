/** Tests the exit codes, reports and errors of `quorate validate`. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

import { test } from "vitest";

import { UsageError } from "#traces/util/usage-error.ts";
import {
  runValidateLogsCommand,
  type ValidateLogsCommandOptions,
} from "#checker/cli/commands/validate.ts";
import { parseDocument } from "#traces/format/read.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { findRecording } from "#test/checker/incident/diagnosis/incidents.support.ts";
import { logValidationReportSchema } from "#checker/reports/validation.ts";

const incident = join(dirname(fileURLToPath(import.meta.url)), "incident.txt");
const options: ValidateLogsCommandOptions = {
  variant: "auto",
  member: [],
  format: "text",
  maxSeconds: 60,
};

async function run(
  paths: readonly string[],
  overrides: Partial<ValidateLogsCommandOptions>,
): Promise<{ readonly code: number; readonly out: string }> {
  const lines: string[] = [];
  const code = await runValidateLogsCommand(paths, { ...options, ...overrides }, (text) =>
    lines.push(text),
  );
  return { code, out: lines.join("\n") };
}

test("selects the variant from the logged version and exits 0", async () => {
  const result = await run([incident], { format: "json" });
  assert.equal(result.code, 0);
  const parsed = parseDocument(logValidationReportSchema, result.out);
  assert.ok(parsed.ok, parsed.ok ? "" : parsed.error);
  assert.deepEqual([parsed.value.variant, parsed.value.verdict], ["etcd-3.1.4", "conforming"]);
});

test("reports the first line that the variant cannot produce and the rule that prevents it, and exits 1", async () => {
  const { code, out } = await run([incident], { variant: "etcd-3.4" });
  assert.equal(code, 1);
  assert.match(out, /^The logs do not conform to etcd-3\.4:/);
  assert.match(out, /First impossible line \(sn-2, .*incident\.txt:\d+\):/);
  assert.match(out, /higherTermLead to be "sender", but the variant has "leadersOnly"/);
  assert.match(out, /Variants to which the logs conform: etcd-3\.1\.4,/);
});

test("reports unknown and exits 3 at the time limit", async () => {
  const result = await run([incident], { maxSeconds: -1, format: "json" });
  assert.equal(result.code, 3);
  const parsed = parseDocument(logValidationReportSchema, result.out);
  assert.ok(
    parsed.ok && parsed.value.verdict === "unknown" && parsed.value.firstImpossibleLine === null,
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
    [[incident], { variant: "etcd-9" }, /unknown variant "etcd-9"/],
    [[incident], { member: ["mn-0"] }, /--member mn-0: expected NAME=ID with a hexadecimal ID/],
  ];
  for (const [paths, overrides, expected] of cases) {
    await assert.rejects(run(paths, overrides), (error) => {
      assert.ok(error instanceof UsageError);
      assert.match(error.message, expected);
      return true;
    });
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
  assert.equal(code, 3);
  assert.match(out, /belongs to another cluster/);
});
