/** Tests when a task must stop, without starting a thread. */

import { expect, test, vi } from "vitest";

import {
  computeDeadlineMs,
  startLimits,
  type StopConditions,
} from "#checker/core/default-limits.ts";
import { createLocalExecutor } from "#checker/model-check/check/executors/this-thread.ts";
import { ThreadPool } from "#checker/model-check/check/executors/threads.ts";
import * as running from "#checker/model-check/check/run-task.ts";
import { buildTask } from "#test/support/results.ts";

test.for([
  [{}, {}, Infinity],
  [{ maxSeconds: 2 }, { deadlineMs: 9000 }, 3000],
  [{ maxSeconds: 20 }, { deadlineMs: 9000 }, 9000],
] as const)("a task with %j on an executor with %j ends at %d", ([task, stop, expected]) => {
  vi.spyOn(Date, "now").mockReturnValue(1000);
  expect(computeDeadlineMs(task, stop)).toBe(expected);
});

const [wanted, canceled] = [new AbortController().signal, AbortSignal.abort()];

test.for<[string, StopConditions, AbortSignal, string]>([
  ["its deadline", { deadlineMs: 0 }, wanted, "time"],
  ["Ctrl-C", { deadlineMs: 0, signal: canceled }, wanted, "interrupted"],
  ["its cancellation", {}, canceled, "interrupted"],
])("a task does not begin after %s", async ([, stop, cancellation, cause]) => {
  const results = await new ThreadPool(stop).execute(buildTask(), cancellation);
  expect(results).toMatchObject([{ verdict: "unknown", cause }]);
});

test("a closed pool begins no task", async () => {
  const pool = new ThreadPool();
  await pool.close();
  expect(await pool.execute(buildTask(), wanted)).toMatchObject([{ cause: "interrupted" }]);
});

test.for([
  [{}, 61_000, Infinity],
  [{ maxSeconds: 2, maxStates: 7 }, 3000, 7],
] as const)(
  "a command with %j ends at %d, or after %d states",
  ([asked, deadlineMs, maxStates]) => {
    vi.spyOn(Date, "now").mockReturnValue(1000);
    expect(startLimits(asked).options).toMatchObject({ deadlineMs, maxStates });
  },
);

test.for<[string, StopConditions, number, string]>([
  ["the check's deadline", { deadlineMs: 0 }, Infinity, "time"],
  ["its own", {}, 0, "time"],
  ["Ctrl-C", { signal: canceled }, Infinity, "interrupted"],
])("on this thread, a task does not begin after %s", async ([, stop, maxSeconds, cause]) => {
  vi.spyOn(Date, "now").mockReturnValue(1000);
  vi.spyOn(running, "runTask").mockResolvedValue([]);
  expect(await createLocalExecutor(stop)(buildTask({ maxSeconds }), wanted)).toMatchObject([
    { cause },
  ]);
});

test("on this thread, a task waits for the previous one, whose answer can cancel it", async () => {
  vi.spyOn(running, "runTask").mockImplementation(
    () => new Promise((resolve) => setImmediate(resolve, [])),
  );
  const [execute, cancellation] = [createLocalExecutor(), new AbortController()];
  const [first, next] = [execute(buildTask(), wanted), execute(buildTask(), cancellation.signal)];
  await first;
  cancellation.abort();
  expect(await next).toMatchObject([{ cause: "interrupted" }]);
});
