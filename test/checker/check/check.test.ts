/** Tests the order in which results count, and what ends a check. Made-up answers replace the searches. */

import { setImmediate } from "node:timers/promises";

import fc from "fast-check";
import { expect, test } from "vitest";

import { runCheck, runChecks } from "#checker/check/check.ts";
import type { Plan } from "#checker/check/plan.ts";
import type { Result } from "#checker/check/result.ts";
import type { SearchKind } from "#checker/check/search-kinds.ts";
import { leaveOpen, type Executor, type Task } from "#checker/check/task.ts";
import { afterError, decideAnswer } from "#checker/check/verdict.ts";
import { buildRow } from "#test/checker/check/support.ts";
import { nameSearch, buildTask, buildResult } from "#test/support/results.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { specify } from "#test/support/specify.ts";

const stable = "EventuallyStableLeader";

type Outcome = Result["verdict"] | "error" | "crash";

/** The id of such a task says what {@link answer} will find. */
const define = (outcome: Outcome, kind: SearchKind = "randomFaults", property = stable): Task =>
  buildTask({ search: nameSearch(kind, outcome), properties: [property], role: "attempt" });

async function answer(task: Task): Promise<Result[]> {
  const outcome = task.search.id as Outcome;
  if (outcome === "crash") throw new Error("broken");
  return leaveOpen(task, outcome === "error" ? afterError("it threw") : { verdict: outcome });
}

const { question } = buildRow([]);
const toPlan = (tasks: Task[], fields: Partial<Plan> = {}): Plan => ({
  question,
  tasks,
  fallbacks: [],
  omitted: [],
  ...fields,
});
const format = (results: readonly Result[]): string =>
  results.map(({ verdict, cause }) => cause ?? verdict).join(", ");

specify(
  "the results of a check",
  async (tasks: Task[]) => format((await runCheck(toPlan(tasks), answer)).results),
  {
    "unknown, violated": { "a doubt ends nothing": [define("unknown"), define("violated")] },
    "violated, ended": {
      "a violation ends the suite": [define("violated"), define("violated")],
      "a later error is discarded": [define("violated"), define("error")],
      "a later crash is discarded": [define("violated"), define("crash")],
      "unsafety also ends the scenario": [
        define("violated", "randomFaults", "NoPanic"),
        define("holds", "scenario"),
      ],
    },
    "violated, ended, holds, ended": {
      "a livelock does not end the scenario": [
        define("violated"),
        define("holds"),
        define("holds", "scenario"),
        define("holds"),
      ],
    },
    "violated, error": {
      "a crash hides no violation": [define("violated"), define("crash", "scenario")],
    },
    "error, ended": { "an error ends everything": [define("error"), define("holds", "scenario")] },
    holds: {
      "a violation of the base does not count": [
        define("violated", "base", "NoPanic"),
        define("holds"),
      ],
      "nor does an error beside it": [define("error", "otherOutages"), define("holds")],
    },
  },
);

test("a row keeps what was omitted, and the results of the base apart", async () => {
  const omitted = [buildResult("Mine", "not checked")];
  const row = await runCheck(
    toPlan([define("violated", "base"), define("holds")], { omitted }),
    answer,
  );
  expect([row.results, row.besideBase].map(format)).toEqual(["not checked, holds", "violated"]);
});

test("a crash is thrown, unless some row has a violation", async () => {
  const run = (other: Outcome) =>
    runChecks([toPlan([define(other)]), toPlan([define("crash")])], answer);
  await expect(run("holds")).rejects.toThrow("broken");
  expect((await run("violated")).map(({ results }) => format(results))).toEqual([
    "violated",
    "error",
  ]);
});

test("a violation at once cancels the later tasks of the suite, but waits for earlier ones", async () => {
  const tasks = [
    define("violated", "randomFaults", "NoPanic"),
    define("violated"),
    define("holds"),
    define("holds", "scenario"),
  ];
  const signals: AbortSignal[] = [];
  const listCancelled = () => signals.map(({ aborted }) => aborted);
  let finishFirst = (): void => {};
  const running = runCheck(toPlan(tasks), async (task, signal) => {
    signals.push(signal);
    if (task === tasks[0]) await new Promise<void>((resolve) => (finishFirst = resolve));
    else if (task !== tasks[1]) await new Promise(() => {});
    return await answer(task);
  });

  await setImmediate();
  expect(listCancelled()).toEqual([false, false, true, false]);

  finishFirst();
  expect(format((await running).results)).toBe("violated, ended, ended, ended");
  expect(listCancelled()).toEqual([false, true, true, true]);
});

test("the results do not depend on the order in which tasks finish", async (context) => {
  const anyTask = fc
    .tuple(
      fc.constantFrom<Outcome>("holds", "holds", "unknown", "violated", "error"),
      fc.constantFrom<SearchKind>("scenario", "randomFaults", "base"),
      fc.constantFrom(stable, "NoPanic"),
    )
    .map((fields) => define(...fields));
  const property = fc.asyncProperty(fc.array(anyTask), fc.scheduler(), async (tasks, scheduler) => {
    const execute: Executor = async (task, signal) => {
      await scheduler.schedule(Promise.resolve());
      return signal.aborted ? [] : await answer(task);
    };
    const row = await scheduler.waitFor(runCheck(toPlan(tasks), execute));
    expect(row).toEqual(await runCheck(toPlan(tasks), answer));
  });
  await fc.assert(property, createSeededFastCheckOptions(context, 60));
});

async function runsFallback([tasks, ...omitted]: [Task[], ...Result[]]): Promise<boolean> {
  const fallbacks = [
    { proof: "anyState", task: define("violated", "everydayFault", "Mine") },
  ] as const;
  const { results } = await runCheck(toPlan(tasks, { fallbacks, omitted }), answer);
  return results.some(({ property, verdict }) => property === "Mine" && verdict === "violated");
}

const proof = define("holds", "anyState");
const skipped = buildResult("NoPanic", "not checked", { search: proof.search, cause: "skipped" });

specify("a fallback runs", runsFallback, {
  yes: {
    "its proof has failed": [[define("not checked", "anyState")]],
    "a part of it has": [[proof, define("unknown", "anyState", "NoPanic")]],
    "only another proof has run": [[define("holds", "anyNetwork")]],
    "its proof was skipped": [[], skipped],
    "the base has a violation": [[define("violated", "base")]],
  },
  no: {
    "its proof has succeeded": [[proof]],
    "the rest of that was skipped": [[proof], skipped],
    "a violation is known": [[define("violated")]],
    "a module has thrown": [[define("error")]],
  },
});

test("progress is reported after each task", async () => {
  const fallbacks = [{ proof: "anyState", task: define("none found") }] as const;
  const reports: unknown[] = [];
  await runCheck(toPlan([define("holds")], { fallbacks }), answer, ({ results }, pending) =>
    reports.push([format(results), pending.length]),
  );
  expect(reports).toEqual([
    ["holds", 1],
    ["holds, none found", 0],
  ]);
});

test("a change that never ran does not pass", async () => {
  const coverage = { unreached: [], differs: false, isExact: true };
  const execute = () => Promise.resolve([buildResult(stable, "holds", { coverage })]);
  expect(decideAnswer(await runCheck(toPlan([define("holds")]), execute))).toBe("unknown");
});
