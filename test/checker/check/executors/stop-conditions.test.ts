/** Tests when a task must stop, without starting a thread. */

import { expect, test, vi } from "vitest";

import { computeDeadlineMs, type StopConditions } from "#checker/check/executors/default-limits.ts";
import { ThreadPool } from "#checker/check/executors/threads.ts";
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
