/** Tests how worker threads are started and watched. */

import { once } from "node:events";
import workerThreads, { Worker } from "node:worker_threads";

import { expect, test, vi } from "vitest";

import * as endlessCalls from "#checker/model-check/check/executors/endless-calls.ts";
import {
  createTsxLoaderUrl,
  startWorker,
} from "#checker/model-check/check/executors/worker-entry.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { exposeBuiltInSpies, FakeWorker, useFakeMachine } from "./support.ts";

test("a worker with a missing entry point fails with an error that names the file", async () => {
  const worker = new Worker(createTsxLoaderUrl("missing-worker.ts"));
  const [error] = (await once(worker, "error")) as [Error];
  expect(error.message).toMatch(/missing-worker\.ts/);
});

function startFakeWorker(environment: Record<string, string> = {}) {
  useFakeMachine();
  for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
  const [worker, stopWatching] = [new FakeWorker(), vi.fn()];
  const watch = vi.spyOn(endlessCalls, "watchUserCalls").mockReturnValue(stopWatching);
  const create = vi.spyOn(workerThreads, "Worker").mockImplementation(function () {
    return worker as unknown as Worker;
  });
  exposeBuiltInSpies();
  startWorker(["mine.ts"]);
  const [[url, options], [, limitMb, onEndless]] = [create.mock.lastCall!, watch.mock.lastCall!];
  return { worker, url, options, limitMb, onEndless, stopWatching };
}

test.for([
  [1000, 1256, 83],
  [4000, 4256, 192],
] as const)(
  "under a limit of %i MB, a thread's generations get %i and %i",
  ([limitMb, maxOldGenerationSizeMb, maxYoungGenerationSizeMb]) => {
    expect(startFakeWorker({ QUORATE_MAX_MEMORY: `${limitMb}` })).toMatchObject({
      limitMb,
      options: {
        workerData: ["mine.ts"],
        resourceLimits: { maxOldGenerationSizeMb, maxYoungGenerationSizeMb },
      },
    });
  },
);

test.for([
  ["", "checker/model-check/check/executors/task-worker.ts"],
  ["1", "dist/task-worker.js"],
] as const)("with QUORATE_BUILT_THREADS=%s, a thread runs %s", ([value, file]) => {
  const { url } = startFakeWorker({ QUORATE_BUILT_THREADS: value });
  expect(decodeURIComponent(String(url))).toContain(file);
});

test("a thread that hangs is ended, and its owner, if it has one, is told why", () => {
  const { worker, onEndless } = startFakeWorker();
  onEndless("nobody listens");
  expect(worker.isTerminated).toBe(true);
  const onError = vi.fn();
  worker.on("error", onError);
  onEndless("it hangs");
  expect(onError.mock.calls).toEqual([[new UsageError("it hangs")]]);
});

test("a thread is watched until it exits", () => {
  const { worker, stopWatching } = startFakeWorker();
  expect(stopWatching).not.toHaveBeenCalled();
  worker.emit("exit");
  expect(stopWatching).toHaveBeenCalledOnce();
});
