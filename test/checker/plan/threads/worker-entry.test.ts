/** Tests how worker threads are started from the TypeScript sources. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { getEnvironmentData, setEnvironmentData, Worker } from "node:worker_threads";

import { test } from "vitest";

import { resolveWorkerUrl } from "#checker/plan/threads/worker-entry.ts";

test("a worker with a missing entry point fails with an error that names the file", async (context) => {
  const bundle = getEnvironmentData("quorate bundle");
  context.onTestFinished(() => setEnvironmentData("quorate bundle", bundle));
  setEnvironmentData("quorate bundle", undefined);
  const worker = new Worker(resolveWorkerUrl("missing-worker"));
  const [error] = (await once(worker, "error")) as [Error];
  assert.match(error.message, /missing-worker\.ts/);
});
