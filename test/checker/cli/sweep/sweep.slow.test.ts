/** The slow cases of sweep.test.ts. */

import assert from "node:assert/strict";
import { writeFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

import { test } from "vitest";

import { WorkerPool } from "#checker/plan/threads/worker-pool.ts";
import { runSweepJob } from "#checker/cli/sweep/executor.ts";
import { openResultCache } from "#checker/cli/sweep/store.ts";
import { parseDocument } from "#traces/format/read.ts";
import { type SweepReport, sweepReportSchema } from "#checker/cli/sweep/schema.ts";
import { createTempDirectory } from "#test/support/temp-directory.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { createFinishedJob, createPlan } from "./sweep.support.ts";

test("a sweep returns the same results as the equivalent commands, and runs only uncached jobs", async (context) => {
  const directory = createTempDirectory(context);
  const runSweep = async (matrix: object): Promise<SweepReport> => {
    const path = join(directory, "plan.json");
    const head = {
      format: "quorate-sweep-plan",
      version: 2,
      name: "tiny",
      limits: { maxStates: 20 },
    };
    writeFileSync(
      path,
      JSON.stringify({
        ...head,
        matrix: { variant: ["etcd-3.4"], scenario: ["rejoin"], delay: ["sync"], ...matrix },
      }),
    );
    const { code, out, err } = await runQuorate(
      "sweep",
      path,
      "--store",
      join(directory, "store"),
      "--format",
      "json",
      "--quiet",
      "--jobs",
      "1",
    );
    assert.equal(code, 3, `the searches should hit the state limit: ${err}`);
    const read = parseDocument(sweepReportSchema, out);
    assert.ok(read.ok, read.ok ? "" : read.error);
    return read.value;
  };
  const first = await runSweep({
    electionTick: [3],
    property: ["liveness", "RecoveryTime", "safety"],
  });
  assert.equal(first.run?.["uncachedJobs"], 3);
  for (const { command, result } of first.cells) {
    const { out } = await runQuorate(...command.split(" "), "--format", "json");
    const printed = JSON.parse(out) as object;
    assert.deepEqual(
      { ...result, run: null, $schema: null },
      { ...printed, run: null, $schema: null },
      command,
    );
  }
  const second = await runSweep({ electionTick: [3, 4], property: ["liveness"] });
  assert.equal(second.run?.["uncachedJobs"], 1);
  assert.deepEqual(second.cells[0], first.cells[0]);
});

test("a thread that dies fails only its own job", async (context) => {
  const { cell, result } = await createFinishedJob();
  const pool = new WorkerPool(1);
  context.onTestFinished(() => pool.close());
  // A task without a network makes the thread throw an uncaught TypeError.
  const task = cell.tasks[0]!;
  const setup = { ...task.setup, searchConfig: null as never };
  const { signal } = new AbortController();
  const failed = await runSweepJob(pool, { ...cell, tasks: [{ ...task, setup }] }, signal);
  const next = await runSweepJob(pool, cell, signal);
  assert.deepEqual([failed.result, failed.isUsageError], [null, false]);
  assert.deepEqual(next.result, result);
});

test("the table of a sweep shows that a bound is violated", async (context) => {
  const directory = createTempDirectory(context);
  const path = join(directory, "plan.json");
  const property = ["TimeToStableLeader:2,ElectionRounds"];
  writeFileSync(
    path,
    JSON.stringify(createPlan({ matrix: { variant: ["etcd-3.5"], electionTick: [3], property } })),
  );
  const { code, out } = await runQuorate("sweep", path, "--store", directory, "--format", "csv");
  assert.equal(code, 1);
  assert.match(
    out,
    /^TimeToStableLeader:2,ElectionRounds,states\n"violated, up to 6 ticks \(1\.8 s\)",1,\d+\n$/,
  );
});

test("a sweep has a row for each combination, with the variant and the bound that check prints", async (context) => {
  const directory = createTempDirectory(context);
  const path = join(directory, "plan.json");
  const matrix = {
    variant: ["etcd-3.4", "etcd-3.6"],
    preVote: [true],
    scenario: ["leader-crash"],
    property: ["ElectionRounds"],
    heartbeatInterval: [100],
    electionTimeout: [300, 390],
  };
  writeFileSync(path, JSON.stringify(createPlan({ matrix })));
  const { out } = await runQuorate("sweep", path, "--store", directory, "--quiet");
  assert.match(
    out,
    /^etcd-3.4\+prevote +300 +(at most 1; the worst case may be lower)\netcd-3.4\+prevote +390 +\1$/m,
  );
  assert.match(out, /sweep of 2 jobs/);
});

test("the result cache does not reuse a corrupt or timed-out result", async (context) => {
  const directory = createTempDirectory(context);
  const store = openResultCache(directory, "rules");
  const { cell, result } = await createFinishedJob();
  store.put(cell.id, result);
  assert.deepEqual(store.get(cell.id), JSON.parse(JSON.stringify(result)));
  assert.equal(
    openResultCache(directory, "others").get(cell.id),
    null,
    "a cache for another version of the source code should not return the result",
  );
  const [file = ""] = readdirSync(join(directory, "rules"));
  writeFileSync(join(directory, "rules", file), JSON.stringify(result).slice(0, 300));
  assert.equal(store.get(cell.id), null);
  const explorations = [{ ...result.explorations[0]!, stopReason: "time" as const }];
  store.put("other", { ...result, explorations });
  assert.deepEqual(
    readdirSync(join(directory, "rules")),
    [file],
    "the result should not be stored",
  );
  assert.throws(
    () => openResultCache("/dev/null/x", "rules").put(cell.id, result),
    /cannot be written .* Choose a writable directory/,
  );
});
