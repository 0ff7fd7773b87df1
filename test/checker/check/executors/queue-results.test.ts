/** Tests what a command accepts from Redis, and what it reuses. */

import { once } from "es-toolkit";
import { expect, test } from "vitest";

import { nameJob } from "#checker/check/executors/queue-connection.ts";
import { isReusable, readAllResults } from "#checker/check/executors/queue-results.ts";
import type { Result } from "#checker/check/result.ts";
import { runTask } from "#checker/check/run-task.ts";
import { leaveOpen } from "#checker/check/task.ts";
import { afterError, afterLimit } from "#checker/check/decide-verdict.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { writeFile, writeModule } from "#test/checker/variants/modules.support.ts";
import { planFor } from "#test/support/plan.ts";

const throughJson = <Value>(value: Value) => JSON.parse(JSON.stringify(value)) as Value;

const planTask = (variant: string, property = "EventuallyStableLeader") =>
  planFor(variant, { scenario: "rejoin", electionTick: 3, properties: [property] }).tasks[0]!;

const task = planTask("etcd-3.4");
const findLivelock = once(
  async () => throughJson(await runTask(task, { limits: new Limits() }))[0]!,
);

test("JSON loses nothing of a task", () => {
  const plans = [
    planFor(writeModule("")),
    planFor("etcd-3.6"),
    planFor("etcd-3.6", { delay: "async", properties: ["safety"] }),
  ];
  const tasks = plans.flatMap((plan) => plan.tasks);
  expect(throughJson(tasks)).toEqual(structuredClone(tasks));
});

test("a job gets another ID when a file that its module imports changes", () => {
  const module = writeModule("", 'import "./imported.mjs";');
  const [first, same, other] = [1, 1, 2].map((value) => {
    writeFile(`export const value = ${value};`, "imported.mjs");
    return nameJob(planTask(module));
  });
  expect([same === first, other === first]).toEqual([true, false]);
});

test("a real counterexample is accepted, but only for its own variant", async () => {
  const livelock = await findLivelock();
  expect(readAllResults([livelock], task)).toEqual([{ ...livelock, verdict: "violated" }]);
  expect(() => readAllResults([livelock], planTask("etcd-3.6"))).toThrow("does not confirm");
});

test.for<[string, (real: Result) => unknown]>([
  ["no list", () => null],
  ["no result for the property", () => []],
  ["an unknown verdict", (real) => [{ ...real, verdict: "fine" }]],
  ["a violation without a trace", ({ trace, ...rest }) => [rest]],
  [
    "a trace that lacks a step",
    (real) => [{ ...real, trace: { ...real.trace, steps: real.trace!.steps.slice(1) } }],
  ],
])("rejects %s", async ([, forge]) => {
  const forged = forge(await findLivelock());
  expect(() => readAllResults(forged, task)).toThrow("Redis has an invalid result");
});

test("a result can neither control the terminal nor pass for that of another search", () => {
  const [open] = leaveOpen(task, afterError("\u001b[8m"));
  expect(readAllResults([{ ...open, search: { kind: "base" } }], task)).toMatchObject([
    { reason: "\\u001b[8m", search: task.search },
  ]);
});

test("nothing is reused of a task that was cut short, even if it has a verdict", async () => {
  const livelock = await findLivelock();
  expect(isReusable(livelock)).toBe(true);
  for (const why of [
    afterLimit("time"),
    afterLimit("memory"),
    afterLimit("interrupted"),
    afterError(""),
  ])
    for (const known of [[], [livelock]])
      expect(leaveOpen(task, why, known).some(isReusable)).toBe(false);

  const late = await runTask(task, { limits: new Limits({ deadlineMs: 0 }) });
  expect(late.map(isReusable)).toEqual([false]);
});
