/** Tests when a call of a user's code counts as endless. */

import vm from "node:vm";

import { beforeEach, expect, test, vi } from "vitest";

import type * as endlessCalls from "#checker/model-check/check/executors/endless-calls.ts";
import * as memory from "#checker/core/memory-limit.ts";
import { callUserCode } from "#checker/core/properties/user-code/user-calls.ts";
import { specify } from "#test/support/specify.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { exposeBuiltInSpies, importWithDefaultTimeouts, useFakeMachine } from "./support.ts";

const { loadWithTimeout, watchUserCalls } =
  await importWithDefaultTimeouts<typeof endlessCalls>("endless-calls.ts");

beforeEach(useFakeMachine);

function watch(limitMb = 1000, usedMb = 100) {
  const thread = { id: 1, file: "mine.ts", isInCall: true, usedMb };
  const problems: string[] = [];
  vi.spyOn(memory, "measureMemoryMb").mockImplementation(() => thread.usedMb);
  const cancel = watchUserCalls(
    () => (thread.isInCall ? thread : null),
    limitMb,
    (problem) => problems.push(problem),
  );
  return { thread, problems, cancel };
}

test("each call may take 10 s, and is then reported once", () => {
  const { thread, problems } = watch();
  vi.advanceTimersByTime(100);
  thread.id = 3;
  vi.advanceTimersByTime(9999);
  expect(problems).toEqual([]);
  vi.advanceTimersByTime(1);
  expect(problems).toEqual([
    "mine.ts: 10 s passed during one call of its code. Look for an endless loop, or one over terms or indexes, which can lie billions apart.",
  ]);
  expect(vi.getTimerCount()).toBe(0);
});

test("a call that has returned is not blamed, and a watch can be canceled", () => {
  const { thread, problems, cancel } = watch();
  vi.advanceTimersToNextTimer();
  Object.assign(thread, { isInCall: false, usedMb: 9000 });
  vi.advanceTimersToNextTimer();
  cancel();
  expect([problems, vi.getTimerCount()]).toEqual([[], 0]);
});

function grow({ from, to, limit }: Record<"from" | "to" | "limit", number>): string {
  const { thread, problems } = watch(limit, from);
  vi.advanceTimersToNextTimer();
  thread.usedMb = to;
  vi.advanceTimersToNextTimer();
  return problems[0] ?? "allowed";
}

const grewBy = (mb: number) =>
  `mine.ts: the memory in use grew by ${mb} MB during one call of its code. Look for an endless loop`;

specify("growth during one call", grow, {
  allowed: {
    "a small process gains 512 MB": { from: 100, to: 612, limit: 1000 },
    "a large one doubles": { from: 800, to: 1600, limit: 2000 },
    "it just reaches its limit": { from: 600, to: 1000, limit: 1000 },
    "beyond its limit, it gains a quarter of that": { from: 900, to: 1150, limit: 1000 },
  },
  [`${grewBy(512)}.`]: { "a small process gains more": { from: 100, to: 613, limit: 1000 } },
  [`${grewBy(800)}.`]: {
    "a large one more than doubles": { from: 800, to: 1601, limit: 2000 },
    "a higher limit would not help": { from: 800, to: 3300, limit: 3200 },
  },
  [`${grewBy(250)}, or raise the memory limit of 1000MB.`]: {
    "beyond its limit, it gains more than a quarter": { from: 900, to: 1151, limit: 1000 },
  },
});

test("a call is not blamed for the memory of a thread that starts meanwhile", () => {
  const { thread, problems } = watch(4000, 100);
  vi.advanceTimersToNextTimer();
  watchUserCalls(() => null, 4000, vi.fn())();
  thread.usedMb += 512 + memory.threadMb;
  vi.advanceTimersToNextTimer();
  expect(problems).toEqual([]);
  thread.usedMb += 1;
  vi.advanceTimersToNextTimer();
  expect(problems).toEqual([`${grewBy(512)}.`]);
});

test("loading is given up after 30 s, with the name of the file that hangs", () => {
  const run = vi.spyOn(vm, "runInNewContext").mockImplementation(() => {
    throw Object.assign(new Error(), { code: "ERR_SCRIPT_EXECUTION_TIMEOUT" });
  });
  exposeBuiltInSpies();
  const load = () => loadWithTimeout(() => 1);
  expect(load).toThrow(
    new UsageError("the input was still loading after 30 s. Look for an endless loop."),
  );
  expect(() => callUserCode("mine.ts", load)).toThrow("mine.ts was still loading");
  expect(run.mock.lastCall?.[2]).toEqual({ timeout: 30_000, displayErrors: false });
});
