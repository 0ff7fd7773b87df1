/** The slow cases of cli.test.ts. */

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";

import { test } from "vitest";

import { parseDocument } from "#traces/format/read.ts";
import { runQuorate } from "./in-process.ts";
import { spawnQuorate } from "./sweep/processes.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { checkReportSchema } from "#checker/reports/check.ts";

test("a JSON report matches its schema and is deterministic apart from its timings", async () => {
  const args = [
    "check",
    "etcd-3.4",
    "--max-entries",
    "1",
    "--property",
    "safety",
    "--no-out",
    "--format",
    "json",
    "--quiet",
  ];
  const [first, second] = [await runQuorate(...args), spawnQuorate(args)];
  assert.equal(first.code, 0);
  assert.equal(await second.ended, 0);
  const report = parseDocument(checkReportSchema, first.out);
  assert.ok(report.ok, report.ok ? "" : report.error);
  const withoutRun = (text: string): unknown => ({
    ...(JSON.parse(text) as object),
    run: null,
    $schema: null,
  });
  assert.deepEqual(withoutRun(first.out), withoutRun(second.out()));
  assert.ok(report.value.results.every(({ verdict }) => verdict === "holds"));
  assert.deepEqual(
    report.value.explorations.map(({ scope, method }) => [scope, method]),
    [
      ["any network, 1 entry", "random-search"],
      ["any network, 1 entry", "term-by-term"],
      ["rejoin, sync", "exact-invariants"],
    ],
  );
  assert.ok(report.value.explorations.every(({ stopReason }) => stopReason === null));
  assert.ok(report.value.explorations.at(-1)!.states > 1000);
});

test("reports worst cases and saves lassos as traces", async (context) => {
  const out = createTempDirectory(context);
  const properties = [
    "--property",
    "EventuallyStableLeader,StableLeaderReachable,StepDowns,TimeToStableLeader:10",
  ];
  const base = ["check", "--network", "sync", "--format", "json", "--quiet", "--out", out];
  const verdictsOf = async (variant: string): Promise<unknown> => {
    const report = parseDocument(
      checkReportSchema,
      (await runQuorate(...base, variant, ...properties)).out,
    );
    assert.ok(report.ok, report.ok ? "" : report.error);
    return report.value.results.map(({ property, verdict, worst }) => [
      property,
      verdict,
      worst ?? null,
    ]);
  };
  assert.deepEqual(await verdictsOf("etcd-3.1.4"), [
    ["EventuallyStableLeader", "violated", null],
    ["StableLeaderReachable", "holds", null],
    ["StepDowns", "violated", "unbounded"],
    ["TimeToStableLeader:10", "violated", "unbounded"],
  ]);
  assert.deepEqual(await verdictsOf("etcd-3.4+prevote"), [
    ["EventuallyStableLeader", "holds", null],
    ["StableLeaderReachable", "holds", null],
    ["StepDowns", "holds", 1],
    ["TimeToStableLeader:10", "holds", 10],
  ]);
  const lassos = readdirSync(out).filter(
    (name) => name.startsWith("etcd-3.1.4.") && name.endsWith(".json"),
  );
  for (const name of lassos) {
    const replayed = await runQuorate("replay", join(out, name));
    assert.equal(replayed.code, 0, replayed.out);
    assert.match(replayed.out, /two iterations of the cycle/);
  }
});
