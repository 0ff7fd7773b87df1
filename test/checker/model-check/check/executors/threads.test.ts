/** Tests that it does not matter where a task runs. */

import { once } from "node:events";
import type { Worker } from "node:worker_threads";

import { expect } from "vitest";

import { runCheck } from "#checker/model-check/check/run-plan.ts";
import { createLocalExecutor } from "#checker/model-check/check/executors/this-thread.ts";
import { ThreadPool } from "#checker/model-check/check/executors/threads.ts";
import { buildReport } from "#checker/model-check/check/report/json.ts";
import type { Executor } from "#checker/model-check/check/task.ts";
import { decideOverallVerdict } from "#checker/model-check/check/primary-failure.ts";
import { planFor, scaleSamples } from "#test/support/plan.ts";
import { ifExtended, slowTest } from "#test/support/suite.ts";

const small = { scenario: "rejoin", members: 2, electionTick: 3, properties: ["ElectionSafety"] };

slowTest.for([
  ["etcd-3.4", "fail"],
  ...ifExtended(["etcd-3.6", "pass"], ["mutant:minority-quorum", "fail"]),
] as const)(
  "the report about %s is the same on one thread and on three",
  async ([name, verdict], context) => {
    const plan = scaleSamples(planFor(name, { maxEntries: 1, electionTick: 3 }), 0.1);
    const report = async (execute: Executor) => buildReport([await runCheck(plan, execute)]);
    const pool = new ThreadPool({ threads: 3 });
    context.onTestFinished(() => pool.close());

    const alone = await report(createLocalExecutor());
    expect(alone.verdict).toBe(verdict);
    expect(await report(pool.execute)).toEqual(alone);
  },
);

slowTest("a thread that dies while it is idle is replaced, and fails no task", async (context) => {
  const pool = new ThreadPool({ threads: 1 });
  context.onTestFinished(() => pool.close());
  const check = async () =>
    decideOverallVerdict(await runCheck(planFor("etcd-3.6", small), pool.execute));
  const [[worker]] = await Promise.all([once(process, "worker") as Promise<[Worker]>, check()]);

  // The thread cannot handle this request, so it dies of an uncaught error.
  worker.postMessage(null);
  await new Promise((resolve) => worker.on("exit", resolve));
  expect(await check()).toBe("pass");
});
