/** A worker thread begins from the sources, whatever the main thread runs under. */

import assert from "node:assert/strict";
import { once } from "node:events";
import test from "node:test";
import { Worker } from "node:worker_threads";

import { resolveWorkerUrl } from "../../../checker/sweep/worker-entry.ts";

test("a thread whose file is missing fails with its name", async () => {
  const worker = new Worker(resolveWorkerUrl("missing-worker"));
  const [error] = (await once(worker, "error")) as [Error];
  assert.match(error.message, /missing-worker\.ts/);
});
