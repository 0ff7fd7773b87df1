/** Tests that invalid input gets one error, whose advice works. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { expect, test, type TestContext } from "vitest";

import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { variantSuffixes } from "#checker/model-check/options/suffixes.ts";
import { assertTraceUsesVariantModule } from "#checker/library/replay/verify.ts";
import type { Trace } from "#traces/format/documents.ts";
import type { VariantFile } from "#traces/format/input-files.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";
import { planFor } from "#test/support/plan.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";

const small = "--election-tick 3 --property ElectionRounds:9 --quiet";

const run = (line: string, file = "") =>
  runQuorate(...line.split(" ").map((word) => word.replace("FILE", file)));

function saveFile(context: TestContext, name: string, text: string): string {
  const path = join(createTempDirectory(context), name);
  writeFileSync(path, text);
  return path;
}

test.for([
  ["chek", "Did you mean check?"],
  ["check --member 5", "Did you mean --members?"],
  ["check --nodes 5", "Use --members"],
  ["check --nodes=5", "Use --members"],
  ["check etcd-3.4 --pre-vote", "Append +prevote"],
  ["check prevote3", 'unknown variant "prevote3". Known values: etcd-3.1.4'],
  ["check etcd-3.8", "etcd-3.8"],
  ["check 3.4,3.5", "by spaces"],
  ["check etcd-3.4 3.4", "listed twice"],
  ["check etcd-3.6-prevote", "+no-prevote to turn it off"],
  ["check etcd-3.4+pre-vote", "mean +prevote?"],
  ["check etcd.conf.yml", "--election-timeout 1s"],
  ["check etcd.log", "quorate incident"],
  ["check package.json/a.mjs", "a.mjs: no such file"],
  ["check --scenario dawn", 'unknown scenario "dawn". Known values: rejoin'],
  ["check --scenario figure-8 --members 2", "requires 3 to 7 members"],
  ["check --property Luck", 'unknown property "Luck". Known values: safety'],
  ["check --property RecoveryTime:3", "a positive duration with a unit"],
  ["check --delay soon", "--delay: expected a number of ticks"],
  ["check --loss 0.1", "a number of messages"],
  ["check --max-seconds soon", "a positive duration, such as 90s"],
  ["check --max-states 0", "--max-states: expected a positive integer"],
  ["check --election-timeout 200ms --heartbeat-interval 300ms", "at least 5 intervals"],
  ["check --set election-timeout=1s", "the option --election-timeout"],
  ["check --set network=async", "--delay async"],
  ["check --set targets=mn-1", "only a scenario file"],
  ["check --set partitons=1", "mean partitions?"],
  ["check --max-states 5 --max-states 6", "conflicts with"],
  ["check --json --format junit", "conflicts with"],
  ["check --json --out -", "both write to standard output"],
  ["check --json --verbose", "--verbose has no effect"],
  ["check etcd-3.6 --scenario leader-crash --property RecoveryTime", "--scenario leader-down"],
  ["export etcd-3.4+prevote --to json", "check etcd-3.4+prevote --out trace.json"],
  ["export a.json", "expected --to FORMAT or --out FILE.FORMAT"],
  ["export a.json --out a.pdf", "one of log, html, itf, json"],
  ["incident --out outage.log", "expected a folder"],
  ["check --out report.log", "expected a folder"],
  ["incident --out - --json", "both write to standard output"],
  ["validate history.edn --out -", "expected a folder"],
  ["play --out -", "expected a folder or a .html file"],
  ["list colors", 'unknown topic "colors"'],
  ["list rules preVote", "only variants and scenarios take a name"],
  ["list lessons", "quorate play"],
  ["play raft", "mean raft-basic?"],
  ["play figure-8", "--scenario figure-8"],
  ["play traces/examples/prevote.trace.json", "--to html"],
  ["replay package.json/a.json", "a.json: cannot be read"],
  ["replay a.json --format log", "quorate export TRACE --to log"],
  ["replay traces/examples/incident.txt", "quorate incident"],
  ["replay traces/examples/prevote.trace.json --variant etcd-3.5", "Use --on"],
] as const)("the error of %s says %s", async ([line, advice]) => {
  const { code, out, err } = await run(line);
  expect(err).toContain(advice);
  expect([code, out]).toEqual([2, ""]);
});

slowTest.for(["--set pauseTicks=2", "--set readRetries=1", "--restarts 1"])(
  "the advice for %s works",
  async (flags) => {
    const line = `check etcd-3.6 --property NoPanic --max-states 1 --quiet ${flags}`;
    const [, advice] = /add (--.*)\.$/m.exec((await run(line)).err)!;
    expect(await run(`${line} ${advice}`)).toMatchObject({ err: "" });
  },
);

extendedTest.for([
  ["a.json", "{}", `check FILE ${small}`],
  ["a.json", "{", `check etcd-3.6 --scenario FILE ${small}`],
  [
    "a.mjs",
    "export default {}",
    "check FILE --scenario rejoin --max-states 1 --property NoPanic",
    3,
  ],
  [
    "a.mjs",
    "export {",
    "check etcd-3.6 --scenario rejoin --members 2 --election-tick 2 --property FILE",
  ],
  ["a.edn", "{:process 0, :type :invoke, :f :cas, :value 1}", "validate FILE"],
] as const)(
  "the error in %s, %s, shows a valid file",
  async ([name, text, line, code = 0], context) => {
    const { err } = await run(line, saveFile(context, name, text));
    const [, example] = err.split(/^A minimal .*\n/m);
    expect(await run(line, saveFile(context, name, example!))).toMatchObject({ code, err: "" });
  },
);

test("a scenario with nodes is pointed to cluster", async (context) => {
  const { err } = await run("check --scenario FILE", saveFile(context, "a.json", '{"nodes": []}'));
  expect(err).toContain('did you mean "cluster"');
});

test.for([
  ["check --scenario FILE", '{"events": []}', /mean "budgets".*scheduled, as in "timeline"/s],
  ["check FILE", '{"extends": "3.5", "rules": {"electionTimeout": 1}}', /--election-timeout/],
  ["check FILE", '{"format": "quorate-scenario"}', /--scenario FILE/],
] as const)("%s says where %s belongs", async ([line, text, advice], context) => {
  expect((await run(line, saveFile(context, "a.json", text))).err).toMatch(advice);
});

test("a JSON variant without rules gets the check of the release that it names", () => {
  const describe = (variant: string | VariantFile) =>
    planFor(variant).tasks.map(({ search, setup }) => [search.id, setup.variant.rules]);
  expect(describe({ extends: "etcd-3.6" })).toEqual(describe("etcd-3.6"));
});

test("a file takes every suffix, and a trace must name those that it has", (context) => {
  const text = 'export const variant = { extends: "etcd-3.6", step: (n, i, r, b) => b(n, i, r) }';
  const module = saveFile(context, "a.mjs", text);
  const json = saveFile(context, "a.json", '{"extends": "etcd-3.6", "rules": {}}');
  for (const [suffix] of variantSuffixes) {
    const { rules } = resolveVariant(`etcd-3.6${suffix}`);
    expect(resolveVariant(json + suffix)).toMatchObject({
      name: `a${suffix}`,
      rules,
      base: { rules },
    });
  }
  const { name, rules } = resolveVariant(`${module}+no-prevote+no-fsync`);
  expect(rules).toMatchObject({ preVote: false, fsync: "never" });
  const replayAs = (variant: string) => () =>
    assertTraceUsesVariantModule({ variant, rules } as Trace, resolveVariant(module));
  expect(replayAs(name)).not.toThrow();
  expect(replayAs("a+no-prevote")).toThrow("other rules");
});
