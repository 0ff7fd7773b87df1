/** The slow cases of coverage.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { runQuorate } from "#test/checker/cli/in-process.ts";
import { checkSmall, writeModule } from "./coverage.support.ts";
import { resolveExampleVariantPath, runCheckAndParseReport } from "./support.ts";

const harmlessChange = `if (node.role === "follower" && r.node.role === "preCandidate") return { ...r, sent: r.sent.toReversed() };`;
const dropSnapshot = `if (input.message?.type === "MsgSnap") return { ...r, events: [] };`;

const smallFlags = ["--scenario", "rejoin", "--election-tick", "2", "--property", "NoPanic"];

test("a narrow check notes the statements that never ran, unless they are exempt", async () => {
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

test("a default check on worker threads exits with 3 only for a statement that never ran", async () => {
  const file = writeModule(harmlessChange, dropSnapshot, "if (node.id > 7) return r;");
  const options = "--election-tick 3 --max-entries 1 --jobs 2";
  const { code, result } = await runCheckAndParseReport(file, options);
  assert.equal(code, 3);
  assert.match(result("NoPanic").reason!, /operand at .*\.variant\.ts:4 never ran/);
  assert.match(result("ElectionRounds").notes![0]!, /no exhaustive search or proof .*:3, 4/);
});

test("the proof covers a change to pre-votes, which its abstraction omits", async () => {
  const file = resolveExampleVariantPath("tie-break.variant.ts");
  const { code } = await runCheckAndParseReport(file, "--network async --max-entries 1");
  assert.equal(code, 0);
});

test("neither a probe nor a concurrent check adds to the coverage of a check", async () => {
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
