/** Tests how worker threads are started from the TypeScript sources. */

import { once } from "node:events";
import { Worker } from "node:worker_threads";

import { expect, test } from "vitest";

import { createTsxLoaderUrl } from "#checker/check/executors/worker-entry.ts";

test("a worker with a missing entry point fails with an error that names the file", async () => {
  const worker = new Worker(createTsxLoaderUrl("missing-worker.ts"));
  const [error] = (await once(worker, "error")) as [Error];
  expect(error.message).toMatch(/missing-worker\.ts/);
});
