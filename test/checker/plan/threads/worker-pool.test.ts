import { once } from "node:events";
import type { Worker } from "node:worker_threads";

import { expect, test } from "vitest";

import { Limits } from "#checker/core/explore/limits.ts";
import { resolveProperties } from "#checker/check/options/property-files.ts";
import { resolvePlan } from "#checker/plan/plan.ts";
import { WorkerPool } from "#checker/plan/threads/worker-pool.ts";

test("a thread that dies while it is idle is replaced, and fails no task", async (context) => {
  const pool = new WorkerPool(1);
  context.onTestFinished(() => pool.close());
  pool.prepare();
  const [worker] = (await once(process, "worker")) as [Worker];

  // The thread cannot handle this request, so it dies of an uncaught error.
  worker.postMessage(null);
  await new Promise((resolve) => worker.on("exit", resolve));

  const options = { scenario: "rejoin", members: 2, electionTick: 3 };
  const [task] = resolvePlan("etcd-3.6", options, resolveProperties(["ElectionSafety"]));
  const runs = await pool.answer(task!, new Limits());
  expect(runs.flatMap(({ findings }) => findings)).toMatchObject([{ verdict: "holds" }]);
});
