/** Tests a thread's side of the conversation with its pool, without a thread or a search. */

import workerThreads, { type MessagePort } from "node:worker_threads";

import { expect, test, vi } from "vitest";

import * as running from "#checker/model-check/check/run-task.ts";
import { noPanicInvariant } from "#checker/core/properties/invariants.ts";
import { buildResult, buildTask } from "#test/support/results.ts";
import { elapse, exposeBuiltInSpies, FakeWorker, useFakeMachine } from "./support.ts";

test("a thread runs a task within the request's limits, and reports each stage", async () => {
  const port = new FakeWorker();
  const post = vi.spyOn(port, "postMessage");
  vi.spyOn(workerThreads, "parentPort", "get").mockReturnValue(port as unknown as MessagePort);
  vi.spyOn(workerThreads, "workerData", "get").mockReturnValue(["NoPanic"]);
  exposeBuiltInSpies();
  await import("#checker/model-check/check/executors/task-worker.ts");
  useFakeMachine();

  const results = [buildResult("NoPanic", "holds"), buildResult("LogMatching", "holds")];
  const run = vi.spyOn(running, "runTask").mockImplementation(async (_, { limits, onDecided }) => {
    limits.progress.note(limits.options.label);
    onDecided?.(results.slice(0, 1));
    return results;
  });
  const stopFlag = new Int32Array(1);
  const activeRequest = new Int32Array(1);
  port.emit("message", { id: 7, task: buildTask(), deadlineMs: 90_000, stopFlag, activeRequest });
  await elapse(0);
  expect(activeRequest[0]).toBe(7);
  expect(post.mock.calls.flat()).toEqual([
    { id: 7, kind: "progress", text: "test in scenario", states: 0 },
    { id: 7, kind: "decided", results: results.slice(0, 1) },
    { id: 7, kind: "done", results },
  ]);

  const [, { limits, customProperties }] = run.mock.lastCall!;
  expect(customProperties).toEqual([noPanicInvariant]);
  expect([limits.remainingMs, limits.findStopReason()]).toEqual([90_000, null]);
  stopFlag[0] = 1;
  expect(limits.findStopReason()).toBe("interrupted");
});
