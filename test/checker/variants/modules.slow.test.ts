/** The slow cases of modules.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { replay } from "#checker/api.ts";
import { check } from "#test/support/api.ts";
import { runCheckAndParseReport } from "./support.ts";
import { Limits } from "#checker/explore/limits.ts";
import { WorkerPool } from "#checker/plan/threads/worker-pool.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { resolveProperties } from "#checker/plan/options/user-files.ts";
import { runQuorate } from "#test/checker/cli/in-process.ts";
import { unchanged, writeLoadDetectingModule, writeModule } from "./modules.support.ts";
import { findCase } from "#test/support/corpus.ts";

test("a worker thread rejects a job whose module has not already been loaded", async (context) => {
  // The absent-member proof runs first here, and builds its cluster without loading the module.
  const options = { scenario: "partition", electionTick: 3, preVote: true };
  const properties = resolveProperties(["ElectionRounds:0"]);
  const [question] = resolvePlan(writeModule(""), options, properties);
  const pool = new WorkerPool(1);
  context.onTestFinished(() => pool.close());
  const [run] = await pool.answer(question!, new Limits());
  assert.deepEqual([run!.method, run!.coverage?.differs], ["absent-member", false]);

  const detector = writeLoadDetectingModule();
  const { setup } = question!;
  const variant = {
    ...setup.variant,
    name: detector.file,
    rules: { ...setup.variant.rules, module: detector.file },
  };
  const forged = { ...question!, setup: { ...setup, variant } };
  await assert.rejects(pool.answer(forged, new Limits()), {
    name: "UsageError",
    message: /not loaded/,
  });
  assert.equal(detector.wasLoaded(), false);
});

test("a no-op module explores as many states as its base variant when only term normalization is enabled", async () => {
  for (const base of ["etcd-3.1.4+prevote", "etcd-3.6"]) {
    const config = { scenario: "rejoin", electionTick: 3 };
    const options = { properties: ["ElectionRounds"] };
    const actual = await check({ ...config, variant: { ...unchanged, extends: base } }, options);
    const expected = await check(
      { ...config, variant: base, noReduction: ["partial-order", "abstraction"] },
      options,
    );
    assert.equal(actual.results[0]!.basis!.states, expected.results[0]!.basis!.states);
    assert.equal(
      actual.traces["ElectionRounds"]!.reason,
      expected.traces["ElectionRounds"]!.reason,
    );
  }
});

test("finds a livelock that the stable-leader reduction would hide", async () => {
  const file = writeModule(
    "if (input.message?.type === 'MsgHeartbeatResp') return set({ progress: r.node.role === 'leader' ? node.progress : [] })",
  );
  const options = "--pre-vote --election-tick 3 --property EventuallyStableLeader";
  assert.equal((await runCheckAndParseReport(file, options)).code, 1);
});

test("a module that votes twice fails the default check", async () => {
  const file = writeModule(`if (input.message?.type === "MsgVote" && node.role === "follower") {
    const again = base({ ...node, vote: 0 }, input, rules);
    if (again.node.vote !== 0) return again;
  }`);
  const { code, report } = await runCheckAndParseReport(file, "--pre-vote");
  assert.equal(code, 1);
  assert.ok(
    report.results.some(
      ({ property, verdict }) => property === "VoteOncePerTerm" && verdict === "violated",
    ),
  );
});

test("a restart may lose the commit index, but no other step, and no committed entry with it", async () => {
  const forget = "commit: node.log.base.last";
  const onRestart = (fields: string) =>
    `if (input.kind === "restart") return base({ ...node, ${fields} }, input, rules)`;
  for (const [body, property, verdict] of [
    [onRestart(forget), "CommitMonotonic", "holds"],
    [onRestart(`${forget}, log: { ...node.log, runs: [] }`), "CommittedEntriesSurvive", "violated"],
    [`if (r.node.role === "candidate") return set({ ${forget} })`, "CommitMonotonic", "violated"],
  ] as const) {
    for (const scope of [
      { maxEntries: 1 },
      { scenario: "leader-crash", electionTick: 2, proposals: 0, preVote: true },
    ]) {
      const { results } = await check(
        { variant: writeModule(body), ...scope },
        { properties: [property] },
      );
      assert.equal(results[0]?.verdict, verdict, `${body} in ${JSON.stringify(scope)}`);
    }
  }
});

test("the scenario reads checks a module, and finds a stale read that depends on a timer", async () => {
  const config = { scenario: "reads", electionTick: 2, reads: 1, readRetries: 0 };
  const options = { properties: ["LinearizableReads"] };
  const cautious = writeModule(
    'if (input.kind === "readIndex" && node.electionElapsed > 0) return { node, sent: [], events: [] }',
  );
  const { results } = await check({ variant: cautious, ...config }, options);
  assert.equal(results[0]?.verdict, "holds");
  const variant =
    writeModule(`if (input.kind === "readIndex" && node.role === "leader" && node.electionElapsed === 1)
    return { node, sent: [], events: [], readStates: [{ context: input.context, index: node.log.runs.at(-1).last }] }`);
  const { traces } = await check({ variant, ...config }, options);
  assert.ok(replay(traces["LinearizableReads"]!).ok);
});

test("a violation that needs a module's hidden state is reported as impurity", async () => {
  const file = findCase("hidden-counter.variant.mjs");
  const { code, err } = await runQuorate("check", file, "--quick", "--quiet");
  assert.match(err, /step\(\) is impure.*node\.vote/);
  assert.equal(code, 2);
});
