/** Tests that a check reports the code of a module that it never ran. */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";

import { computeCheckExitCode } from "../../../checker/check/expectations.ts";
import { check } from "../../support/api.ts";
import { fastTest, slowTest } from "../../support/suite.ts";
import { runQuorate } from "../cli/in-process.ts";
import { resolveExampleVariantPath, runCheckAndParseReport } from "./support.ts";

const directory = mkdtempSync(join(tmpdir(), "quorate-"));
after(() => rmSync(directory, { recursive: true }));
let fileCount = 0;

/** Writes a module in which `lines` start at line 2. `r` is the result of the built-in step. */
function writeModule(...lines: string[]): string {
  const file = join(directory, `m${++fileCount}.variant.ts`);
  const start = `export const variant = { extends: "etcd-3.5", step(node, input, rules, base) { const r = base(node, input, rules);`;
  writeFileSync(file, [start, ...lines, "return r; } };"].join("\n"));
  return file;
}

const harmlessChange = `if (node.role === "follower" && r.node.role === "preCandidate") return { ...r, sent: r.sent.toReversed() };`;
const dropSnapshot = `if (input.message?.type === "MsgSnap") return { node, sent: [], events: [] };`;
const small = { scenario: "rejoin", electionTick: 2 };
const smallFlags = ["--scenario", "rejoin", "--election-tick", "2", "--property", "NoPanic"];
const checkSmall = (variant: string, options = {}) =>
  check({ variant, ...small, ...options }, { properties: ["NoPanic"] });

slowTest("a narrow check notes the statements that never ran, unless they are exempt", async () => {
  const file = writeModule(
    harmlessChange,
    dropSnapshot,
    "/* c8 ignore next */",
    "if (input.kind === 'readIndex') {",
    "  return r; }",
    `${dropSnapshot} // v8 ignore next`,
    "outer: for (const id of rules.members) if (id > 0) continue outer; else",
    "  throw new Error();",
    "// c8 ignore start",
    dropSnapshot,
    "// c8 ignore stop",
    dropSnapshot,
  );
  const { checks, results } = await checkSmall(file);
  assert.deepEqual(
    checks[0]!.unreached,
    [3, 9, 13].map((line) => ({ file, line })),
  );
  assert.equal(results[0]!.verdict, "holds");
  assert.ok(results[0]!.notes![0]!.endsWith(`${file}:3, 9, 13`));
  const report = async (format: string) =>
    (await runQuorate("check", file, ...smallFlags, "--format", format)).out;
  assert.match(await report("github"), /^::warning file=.*\.variant\.ts,line=9,/m);
  assert.match(await report("junit"), /Never ran .*\.variant\.ts:3, 9, 13/);
});

fastTest("a check is vacuous if the module changed only its own state and its log", async () => {
  const file = writeModule("return { ...r, node: { ...r.node, own: { ran: true } }, events: [] };");
  const { results } = await checkSmall(file);
  assert.match(results[0]!.reason!, /no checked step of the module differed/);
  assert.equal(computeCheckExitCode(results), 3);
});

fastTest("an operand that was always skipped counts as a statement that never ran", async () => {
  const file = writeModule(
    "const sent = input.kind === 'readIndex' ? [] : r.sent;",
    "const isLate = input.kind === 'transferLeader' && node.term > 0;",
    "const isEarly = input.kind !== 'transferLeader' || (node.lead ?? 0);",
    "const lead = node.lead ?? 0, role = node.role === 'leader' ? 1 : node.lead ? 2 : 3;",
    "const isOdd = sent === null && isLate; // c8 ignore next",
  );
  const { checks } = await checkSmall(file);
  assert.deepEqual(
    checks[0]!.unreached!.map(({ line }) => line),
    [2, 3, 4],
  );
});

fastTest("neither a probe nor a concurrent check adds to the coverage of a check", async () => {
  // Only the probes of the normalization audit have such terms.
  const file = writeModule(
    "if (node.term > 2 ** 32) return r;",
    "if (rules.members.length === 2) return r;",
  );
  const checks = [{ members: 2 }, {}, { members: 2 }].map((options) => checkSmall(file, options));
  const lines = (await Promise.all(checks)).map((result) =>
    result.checks[0]!.unreached!.map(({ line }) => line),
  );
  assert.deepEqual(lines, [
    [2, 4],
    [2, 3],
    [2, 4],
  ]);
});

slowTest("the suggested command reaches the missing code", async () => {
  for (const line of [
    dropSnapshot,
    "return input.kind === 'readIndex' ? { ...r, sent: [] } : r;",
  ]) {
    const file = writeModule(
      line.replace("{ node, sent: [], events: [] }", "{ ...r, panic: 'no' }"),
    );
    const { code, out } = await runQuorate("check", file, ...smallFlags, "--quiet");
    assert.equal(code, 3);
    const args = /This check reaches .*\n.* (check .*)/.exec(out)![1]!.split(" ");
    const suggested = await runQuorate(...args, "--no-out", "--quiet", "--max-states", "3000");
    assert.doesNotMatch(suggested.out, /no checked step|executed the statements/);
  }
});

slowTest("a plain check on a worker thread is unknown if a statement never ran", async () => {
  const file = writeModule(harmlessChange, dropSnapshot);
  const options = "--election-tick 3 --max-entries 1 --jobs 2";
  const { code, result } = await runCheckAndParseReport(file, options);
  assert.equal(code, 3);
  assert.match(result("NoPanic").reason!, /executed the statements at .*\.variant\.ts:3;/);
});

slowTest("the proof covers a change to pre-votes, which its abstraction omits", async () => {
  const file = resolveExampleVariantPath("tie-break.variant.ts");
  const { code } = await runCheckAndParseReport(file, "--network async --max-entries 1");
  assert.equal(code, 0);
});
