/** Tests the command `check`: how flags become questions, and where its answer goes. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { Command } from "commander";
import { expect, test } from "vitest";

import { parseTrace } from "#checker/api.ts";
import type { CheckReport } from "#checker/model-check/check/report/schema.ts";
import {
  addCheckFlags,
  readCheckRequests,
  type CheckFlags,
} from "#checker/cli/commands/check-flags.ts";
import { repositoryRoot } from "#test/support/repository.ts";
import { extendedTest, slowTest } from "#test/support/suite.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";

function ask(flags: string, variants = ["etcd-3.4"]) {
  const command = addCheckFlags(new Command().exitOverride()).parse(flags.split(" "), {
    from: "user",
  });
  return readCheckRequests(variants, command.opts<CheckFlags>());
}

test.for([
  ["--members 5 --election-tick 4 --latency 0", { members: 5, electionTick: 4, latency: 0 }],
  [
    "--heartbeat-interval 100 --election-timeout 0.5s",
    { heartbeatInterval: 100, electionTimeout: 500 },
  ],
  ["--scenario reads --delay async --loss 1", { scenario: "reads", delay: "async", loss: 1 }],
  ["--latency 0ms", { latency: 0 }],
  ["--latency 20", { latency: 20 }],
  ["--latency 0.1s", { latency: 100 }],
  ["--crashes 1 --restarts 2 --proposals 3", { crashes: 1, restarts: 2, proposals: 3 }],
  ["--set partitions=1 --set mn-1.term=151", { partitions: 1, set: ["mn-1.term=151"] }],
  [
    "--skip A,B --skip C --quick --effort 2 --seed 0",
    { skip: ["A", "B", "C"], quick: true, effort: 2, seed: 0 },
  ],
  [
    "--max-entries 1 --max-states 9 --max-seconds 2m",
    { maxEntries: 1, maxStates: 9, maxSeconds: 120 },
  ],
] as const)("%s reaches the question", ([flags, expected]) => {
  expect(ask(flags).map(({ options }) => options)).toEqual([expected]);
});

test("each value of --max-rounds makes a row", () => {
  expect(ask("--max-rounds 0,1").map(({ named }) => named)).toEqual([
    ["ElectionRounds:0"],
    ["ElectionRounds:1"],
  ]);
});

test("--max-rounds adds to the properties", () => {
  expect(ask("--property safety --max-rounds 0")[0]!.named).toEqual(["safety", "ElectionRounds:0"]);
});

test.for(["--members 3,5", "--members 3 --members 5"])("%s makes two rows", (flags) => {
  expect(ask(flags).map(({ options }) => options.members)).toEqual([3, 5]);
});

test("each variant and each value makes a row", () => {
  expect(ask("--members 3,5 --loss 1", ["3.4", "3.5"])).toMatchObject([
    { label: "etcd-3.4 / members=3", changes: ["loss=1"], isCompared: true },
    { label: "etcd-3.4 / members=5", options: { members: 5, loss: 1 } },
    { label: "etcd-3.5 / members=3" },
    { label: "etcd-3.5 / members=5" },
  ]);
  expect(ask("--set mn-1.term=151,152,dup=1").map(({ options }) => options)).toEqual([
    { set: ["mn-1.term=151"], dup: 1 },
    { set: ["mn-1.term=152"], dup: 1 },
  ]);
});

/** Checks a cluster that is as small as can be. */
const check = (args: string, ...more: string[]) =>
  runQuorate(
    ...`check --scenario rejoin --members 2 --election-tick 3 --quiet ${args}`.split(" "),
    ...more,
  );

test("with --out -, standard output has only the trace", async () => {
  const { code, out, err } = await check("etcd-3.4 --max-rounds 0 --out -");
  expect(code).toBe(1);
  expect(parseTrace(out)).toMatchObject({ claim: { property: "ElectionRounds:0" } });
  expect(err).toMatch(/^FAIL /);
});

test("a comparison exits with its worst row's code, and its JSON names the files", async (context) => {
  const directory = createTempDirectory(context);
  const { code, out } = await check("etcd-3.5 etcd-3.4 --max-rounds 2 --json --out", directory);
  expect(code).toBe(1);
  expect(JSON.parse(out)).toMatchObject({
    traceDirectory: directory,
    summary: [{ verdict: "pass" }, { verdict: "fail" }],
  });
  expect(readdirSync(directory)).toEqual(expect.arrayContaining(["index.html", "trace.json"]));
});

test("an undecided check exits with 3, and says that it has no trace", async (context) => {
  const directory = createTempDirectory(context);
  const { code, out, err } = await check(
    "etcd-3.4 --property ElectionRounds --max-states 1 --format junit --out",
    join(directory, "a.json"),
  );
  expect([code, readdirSync(directory)]).toEqual([3, []]);
  expect(out).toContain('<failure message="unknown');
  expect(err).toContain("nothing was written");
});

test("the answer is printed even if it cannot be saved", async () => {
  const { code, out, err } = await check(
    "etcd-3.4 --max-rounds 0 --verbose --out package.json/a.json",
  );
  expect(code).toBe(2);
  expect(out).toMatch(/^FAIL .*campaigns.*Bounds:/s);
  expect(err).toContain("cannot be written");
});

slowTest(
  "a pass saves its worst case, which ends with the election and replays",
  async (context) => {
    const file = join(createTempDirectory(context), "worst.json");
    const { code, out } = await check("etcd-3.5 --property ElectionRounds --out", file);
    expect(code).toBe(0);
    expect(out).toContain(`Trace    ${file}`);
    const last = parseTrace(readFileSync(file, "utf8")).steps.at(-1)!;
    expect(last.changes.leader).toEqual([null, last.member]);
    expect((await runQuorate("replay", file)).code).toBe(0);
  },
);

extendedTest("each row has the verdicts that it has alone, on any number of threads", async () => {
  async function summarize(args: string) {
    const { out } = await check(`${args} --property safety,ElectionRounds --json`);
    return (JSON.parse(out) as CheckReport).summary;
  }
  const variants = ["etcd-3.5", "etcd-3.4", "mutant:minority-quorum"];
  const alone = [];
  for (const variant of variants) alone.push(...(await summarize(variant)));
  expect(alone.map(({ verdict }) => verdict)).toEqual(["pass", "fail", "fail"]);
  expect(await summarize(`${variants.join(" ")} --jobs 2`)).toEqual(alone);
});

slowTest.for([
  ["livelock", "etcd-3.1.4 --property EventuallyStableLeader,ElectionRounds"],
  ["prevote", "etcd-3.4+prevote --property TimeToStableLeader"],
] as const)("the example %s is the trace of %s", async ([name, args]) => {
  const { out } = await runQuorate(...`check ${args} --scenario rejoin --out - --quiet`.split(" "));
  // An example need not change with every release, so it keeps the header that it has.
  const path = join(repositoryRoot, `traces/examples/${name}.trace.json`);
  const header = /^.*?"claim"/s;
  const [old] = header.exec(readFileSync(path, "utf8"))!;
  await expect(out.replace(header, () => old)).toMatchFileSnapshot(path);
});

test.for([
  [
    "dup=1,loss=2,3",
    [
      { dup: 1, loss: 2 },
      { dup: 1, loss: 3 },
    ],
  ],
  [
    "dup=1,loss=2,3,partitions=1",
    [
      { dup: 1, loss: 2, partitions: 1 },
      { dup: 1, loss: 3, partitions: 1 },
    ],
  ],
] as const)("in --set %s, a bare value belongs to the setting before it", ([settings, rows]) => {
  expect(ask(`--set ${settings}`).map(({ options }) => options)).toEqual(rows);
});
