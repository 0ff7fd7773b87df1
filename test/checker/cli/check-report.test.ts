/**
 * Tests the report that `quorate check` prints and the trace files that it saves.
 */

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { test } from "vitest";

import { exportTrace, parseTrace, replay } from "../../../checker/api.ts";
import { formatCounterexample } from "../../../traces/render/counterexample.ts";
import { unwrapOrThrowUsageError } from "../../../checker/usage-error.ts";
import { parseQuorateDocument } from "../../../traces/format/read.ts";
import { check } from "../../support/api.ts";
import { createTempDirectory } from "../../support/temp-directory.ts";
import { runQuorate } from "./in-process.ts";

test("prints and saves the etcd 3.1.4 livelock when run with the defaults", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-"));
  context.onTestFinished(() => rmSync(directory, { recursive: true }));
  const { code, out } = await runQuorate(
    "check",
    "--election-tick",
    "3",
    "--max-entries",
    "1",
    "--out",
    directory,
    "--quiet",
  );
  assert.equal(code, 1);
  const [table, reasons, counterexample, bounds, paths] = out.split("\n\n");
  assert.deepEqual(table!.split("\n").slice(0, 6), [
    "Property                Scope                 etcd-3.1.4           Method",
    "Safety (10 invariants)  any network, 1 entry  holds                proof",
    "EventuallyStableLeader  any state, delay 0    not proved           proof attempt",
    "Safety (10 invariants)  rejoin, sync          holds                exhaustive search, 16,032 states",
    "EventuallyStableLeader  rejoin, sync          violated             exhaustive search, 9,419 states",
    "ElectionRounds          rejoin, sync          violated, unbounded  exhaustive search, 9,419 states",
  ]);
  assert.match(counterexample!, /^Counterexample/);
  assert.match(
    bounds!.replaceAll("\n  ", " "),
    /^Scope "any network, 1 entry": 3 members; logs of up to 1 entry;.*\nScope "rejoin, sync": 3 members; synchronous.* 3 ticks of 300 ms; no further faults;.* liveness assumes .*\nScope "after random faults": a random sample; .*$/,
  );
  assert.ok(bounds!.split("\n").length <= 8, bounds);
  assert.match(out, /initial state +F 151 +F 152 +L 151\n/);
  assert.match(
    out,
    /Cycle \(terms increase by \d each time\)[^]*mn-1 campaigns; (ignored|rejected) by/,
  );
  assert.deepEqual(
    [reasons, counterexample, bounds]
      .join("\n")
      .split("\n")
      .filter((line) => line.length > 80),
    [],
  );
  const files = readdirSync(directory).sort();
  assert.deepEqual(
    files.map((name) => name.split(".").at(-1)),
    ["html", "json", "html", "json"],
  );
  for (const name of files) assert.ok(paths!.includes(join(directory, name)), name);
});

test("reports the bounds of an incomplete search in every output format", async () => {
  const args = [
    "check",
    "etcd-3.5",
    "--scenario",
    "partition",
    "--members",
    "5",
    "--loss",
    "2",
    "--max-states",
    "5",
    "--quiet",
  ];
  assert.match(
    (await runQuorate(...args)).out.replaceAll(/\s+/g, " "),
    /reached --max-states.* 5 members; synchronous.* up to 1 crash.* 2 lost messages;.* no other faults/,
  );
  for (const format of ["--verbose", "--format=junit", "--format=github"]) {
    const { code, out } = await runQuorate(...args, format);
    assert.equal(code, 3);
    assert.match(
      out,
      /5 members[^]*synchronous[^]*up to 1 crash[^]*2 lost messages[^]*Excluded +pauses, message delay, duplication[^]*incomplete/,
    );
  }
  const { checks, results } = unwrapOrThrowUsageError(
    parseQuorateDocument("quorate-report", (await runQuorate(...args, "--json")).out),
  );
  const [summary] = checks;
  assert.equal(summary?.complete, false);
  assert.equal(summary.scenarioSettings.members, 5);
  assert.equal(results.length, 13);
  for (const { scope } of results) assert.equal(scope, summary.scope);
  assert.equal(summary.scope, "partition, sync, loss 2, 5 members");
});

test("shows a cycle of failed elections when no stable leader is reachable", async () => {
  const config = { variant: "etcd-3.5", electionTick: 2, broken: ["1--2", "1--3", "2--3"] };
  const { traces } = await check(config, { properties: ["StableLeaderReachable"] });
  const trace = traces["StableLeaderReachable"];
  assert.equal(trace?.claim.kind, "lasso");
  assert.ok(replay(trace).ok);
  assert.match(formatCounterexample(trace).join("\n"), /Cycle [^]*requests pre-votes/);
});

test("a verdict supersedes the earlier files on its property, and no others", async (context) => {
  const [directory, file] = [
    createTempDirectory(context),
    join(createTempDirectory(context), "a.json"),
  ];
  const run = async (base: string, property: string, ...flags: string[]) => {
    const variant = {
      format: "quorate-variant",
      version: 2,
      name: "mine",
      extends: base,
      rules: {},
    };
    writeFileSync(file, JSON.stringify(variant));
    const options = ["--scenario", "rejoin", "--election-tick", "3", "--out", directory, ...flags];
    await runQuorate("check", file, "--property", property, "--quiet", ...options);
    return readdirSync(directory);
  };
  const liveness = "EventuallyStableLeader";
  const saved = [`mine.rejoin.${liveness}.html`, `mine.rejoin.${liveness}.trace.json`];
  assert.deepEqual(await run("etcd-3.4", liveness), saved);
  assert.deepEqual(await run("etcd-3.4+prevote", "ElectionSafety"), saved);
  assert.deepEqual(await run("etcd-3.4", liveness, "--max-states", "1"), saved);
  assert.deepEqual(await run("etcd-3.4+prevote", liveness), []);
});

test("prints the report even if the traces cannot be saved", async () => {
  const args = ["--property", "ElectionRounds:0", "--out", "package.json/traces", "--quiet"];
  const { code, out, err } = await runQuorate("check", ...args);
  assert.equal(code, 2);
  assert.match(out, /Counterexample for ElectionRounds:0/);
  assert.match(err, /cannot be written/);
});

test("replay ignores the wording of a claim, and rejects an edited value", async () => {
  const read = (name: string) =>
    parseTrace(
      readFileSync(new URL(`../../../traces/examples/${name}.trace.json`, import.meta.url), "utf8"),
    );
  const [lasso, witness, incident] = [read("livelock"), read("prevote"), read("incident")];
  for (const trace of [lasso, witness, incident]) {
    const reworded = { ...trace, reason: "data is lost" };
    assert.ok(replay(reworded).ok);
    assert.doesNotMatch(await exportTrace(reworded, "itf"), /data is lost/);
  }
  for (const [trace, edit] of [
    [lasso, { step: 3 }],
    [lasso, { property: "ElectionSafety" }],
    [lasso, { kind: "deadlock" }],
    [witness, { property: "EventuallyStableLeader" }],
    [witness, { count: witness.claim.count! + 1 }],
    [witness, { unit: "second" }],
    [incident, { property: "ElectionSafety" }],
    [incident, { members: ["mn-0"] }],
  ] as const) {
    const forged = { ...trace, claim: { ...trace.claim, ...edit } };
    assert.equal(replay(forged).ok, false);
  }
});
