/** Tests that a check reports the code of a module that it never ran. */

import { basename } from "node:path";

import { uniq } from "es-toolkit";
import { expect, test } from "vitest";

import { CoverageMeter } from "#checker/model-check/check/coverage.ts";
import { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import { drawTimeouts } from "#checker/model-check/methods/timeout-draws.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { stepNodeUnfrozen } from "#model/raft/step.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { checkPart, formatScreen } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";

let fileCount = 0;

/** Writes a module in which `lines` start at line 2. `r` is the result of the built-in step. */
function writeModule(...lines: string[]): string {
  const start = `export const variant = { extends: "etcd-3.5", own: { ran: false }, init: () => ({}), step(node, input, rules, base) { const r = base(node, input, rules);`;
  return writeFile(
    [start, ...lines, "return r; } };"].join("\n"),
    `coverage-${++fileCount}.variant.ts`,
  );
}

const checkSmall = (variant: string, members = 2) =>
  checkPart(variant, { scenario: "rejoin", electionTick: 2, members, property: "NoPanic" });

const listUnreachedLines = ({ results }: Awaited<ReturnType<typeof checkSmall>>): number[] =>
  uniq(results[0]!.coverage!.unreached.map(({ location }) => Number(location.split(":").at(-1))));

slowTest("a check is unknown if the module changed only its own state", async () => {
  const file = writeModule("return { ...r, node: { ...r.node, own: { ran: true } } };");
  const { verdict, culprit } = await checkSmall(file);
  expect(verdict).toBe("unknown");
  expect(culprit!.reason).toMatch(/behaved exactly as etcd-3.5/);
});

test("a module that changes only its log lines has been tested", async () => {
  const file = writeModule("if (node.role === 'leader') return { ...r, events: [] };");
  expect((await checkSmall(file)).verdict).toBe("pass");
});

test("an init need not count as run, even if the step comes from another object", async () => {
  const file = writeFile(`const other = { extends: "etcd-3.5", step: (node, input, rules, base) =>
      base(node, { ...input, draws: input.draws.map((draw) => draw + 1) }, rules) };
    export const variant = { ...other, init: ({ timeout }) => ({ timeout: timeout + 1 }) };`);
  expect(listUnreachedLines(await checkSmall(file))).toEqual([]);
});

test("an operand that was always skipped counts as a statement that never ran", async () => {
  const file = writeModule(
    "const sent = input.kind === 'readIndex' ? [] : r.sent;",
    "const isLate = input.kind === 'transferLeader' && node.term > 0;",
    "const isEarly = input.kind !== 'transferLeader' || (node.lead ?? 0);",
    "const lead = node.lead ?? 0, role = node.role === 'leader' ? 1 : node.lead ? 2 : 3;",
    "const isOdd = sent === null && isLate; // c8 ignore next",
    "const term = node.term < 0 ? 0 : node.term, id = node.id || undefined;",
    "const quorum = input.kind === 'readIndex' ? 1 : rules.members.length;",
    "const handlers = { readIndex: (x) => x.term }, storage = { sync: (x) => x.term };",
    "handlers[input.kind]?.(node, storage);",
  );
  expect(listUnreachedLines(await checkSmall(file))).toStrictEqual([2, 3, 4, 8, 9]);
});

const harmlessChange = `if (node.role === "follower" && r.node.role === "preCandidate") return { ...r, sent: [...r.sent, r.sent[0]] };`;
const dropSnapshot = `if (input.message?.type === "MsgSnap") return { ...r, events: [] };`;

slowTest("a narrow check notes the statements that never ran, unless they are exempt", async () => {
  const file = writeModule(
    harmlessChange,
    dropSnapshot,
    "/* c8 ignore next */",
    "if (input.kind === 'readIndex') {",
    "  return r; }",
    `${dropSnapshot} // v8 ignore next`,
    "outer: for (const id of rules.members) if (id > 0) continue outer; else",
    "  return r;",
    "// c8 ignore start",
    dropSnapshot,
    "// c8 ignore stop",
    dropSnapshot,
  );
  const outcome = await checkSmall(file);
  expect(listUnreachedLines(outcome)).toEqual([3, 9, 13]);
  expect(outcome.verdict).toBe("pass");
  expect(formatScreen(outcome)).toContain(`${basename(file)}:3`);
});

test.for([
  "const term = node.term < 0 ? 0 : node.term;",
  "const term = node.term ?? 1;",
  "const id = node.id || undefined;",
  "[1].map((n) => (n > 0 ? 2 : n));",
  "const table = { quorum: (x) => x, other: () => 1 };",
  "if (node.term < 0) return r; // c8 ignore next",
  "if (node.term < 0) throw new Error();",
  "if (variant.isStrict) return r;",
])("a proof must run all of `%s`, although a check need not", async (line) => {
  const setup = buildModel(writeModule(line));
  const rules = resolveSetupRules(setup);
  const meter = new CoverageMeter(setup.variant, { kind: "sample" });
  const { unreached } = await meter.measure("sample", () => {
    const input = { kind: "tick", fires: false, draws: drawTimeouts(0, rules) } as const;
    const [node] = new ScheduleRunner({ setup, draw: 0 }, stepNodeUnfrozen, []).initial.nodes;
    loadVariantSteps(setup.variant).checked(node!, input, rules);
    return Promise.resolve({ findings: [], searches: [] });
  });

  // `rejectPartialProof` gets the first list, and `assessCoverage` the second.
  expect(uniq(unreached.map(({ location }) => location.split(":").at(-1)))).toEqual(["2"]);
  expect(meter.read().unreached).toEqual([]);
});

slowTest("random faults must run every statement", async () => {
  const file = writeModule(harmlessChange, dropSnapshot, "if (node.id > 7) return r;");
  const { verdict, culprit } = await checkPart(file, { row: "random-faults", scale: 0.02 });
  expect(verdict).toBe("unknown");
  expect(culprit!.reason).toContain(`at ${basename(file)}:4 never ran`);
});

extendedTest("the proof covers a change to pre-votes, which its abstraction omits", async () => {
  const file =
    writeFile(`export const variant = { extends: "etcd-3.4+prevote", step(node, input, rules, base) {
    const isRival = input.message?.type === "MsgPreVote" && node.role === "preCandidate";
    if (!isRival || input.message.from > node.id) return base(node, input, rules);
    return { ...base(node, input, rules), sent: [] }; } };`);
  const { byProperty } = await checkPart(file, { row: "any-network", maxEntries: 1, scale: 0.2 });
  expect(byProperty["ElectionSafety"]!.verdict).toBe("holds");
});

slowTest(
  "neither a trial call nor a concurrent check adds to the coverage of a check",
  async () => {
    // Only the trial calls of the normalization audit have such terms.
    const file = writeModule(
      "if (node.term > 2 ** 32) return r;",
      "if (rules.members.length === 2) return r;",
    );
    const checks = [2, 3, 2].map((members) => checkSmall(file, members));
    const lines = (await Promise.all(checks)).map(listUnreachedLines);
    expect(lines).toStrictEqual([
      [2, 4],
      [2, 3],
      [2, 4],
    ]);
  },
);
