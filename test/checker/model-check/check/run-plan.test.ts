/** Tests the order in which results count, and what ends a check. Made-up answers replace the searches. */

import { setImmediate } from "node:timers/promises";

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { policies } from "#checker/model-check/check/policy.ts";
import { runCheck, runChecks } from "#checker/model-check/check/run-plan.ts";
import type { Plan } from "#checker/model-check/check/plan.ts";
import type { Result } from "#checker/model-check/check/result.ts";
import { reportUnfinishedTask, type Executor, type Task } from "#checker/model-check/check/task.ts";
import { afterError } from "#checker/verdict/decide-verdict.ts";
import { decideOverallVerdict } from "#checker/model-check/check/primary-failure.ts";
import { buildRow } from "./support.ts";
import { nameSearch, buildTask, buildResult } from "#test/support/results.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { specify } from "#test/support/specify.ts";

const stable = "EventuallyStableLeader";

type Outcome = Result["verdict"] | "error" | "crash";

/** The `where` of such a task says what {@link answer} will find. */
function define(
  outcome: Outcome,
  policy: keyof typeof policies = "attempt",
  property = stable,
  id = "",
): Task {
  const search = { ...nameSearch("scenario", id), where: outcome };
  return buildTask({ search, properties: [property], ...policies[policy] });
}

async function answer(task: Task): Promise<Result[]> {
  const { search, properties } = task;
  const outcome = search.where as Outcome;
  if (outcome === "crash") throw new Error("broken");
  if (outcome === "error") return reportUnfinishedTask(task, afterError("it threw"));
  return properties.map((name, i) => buildResult(name, i === 0 ? outcome : "unknown", { search }));
}

const { request } = buildRow([]);
const toPlan = (tasks: Task[], fields: Partial<Plan> = {}): Plan => ({
  request,
  tasks,
  omitted: [],
  assessesCoverage: true,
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
        define("violated", "attempt", "NoPanic"),
        define("holds", "main"),
      ],
    },
    "violated, ended, holds, ended": {
      "a livelock does not end the scenario": [
        define("violated"),
        define("holds"),
        define("holds", "main"),
        define("holds"),
      ],
    },
    "violated, unknown, ended": {
      "one violation among a task's results is enough": [
        { ...define("violated"), properties: [stable, "NoPanic"] },
        define("holds"),
      ],
    },
    "holds, unknown": { "a further column counts": [define("holds"), define("unknown", "extra")] },
    "violated, crash": {
      "a crash hides no violation": [define("violated"), define("crash", "main")],
    },
    "error, ended": {
      "a crash after an error is discarded": [define("error"), define("crash")],
      "an error ends everything": [define("error"), define("holds", "main")],
    },
    holds: {
      "a violation of the base does not count": [
        define("violated", "baseline", "NoPanic"),
        define("holds"),
      ],
      "nor does an error beside it": [define("error", "advice"), define("holds")],
    },
  },
);

test("a panic counts even in a task that only gives advice", async () => {
  const tasks = [define("unknown", "advice"), define("violated", "advice", "NoPanic")];
  const row = await runCheck(toPlan(tasks), answer);
  expect([row.results, row.advisoryResults].map(format)).toEqual(["violated", "unknown"]);
});

test("a row keeps what was omitted, and the results of the base apart", async () => {
  const omitted = [buildResult("Mine", "not checked")];
  const row = await runCheck(
    toPlan([define("violated", "baseline"), define("holds")], { omitted }),
    answer,
  );
  expect([row.results, row.advisoryResults].map(format)).toEqual([
    "not checked, holds",
    "violated",
  ]);
});

test("a crash is thrown, unless some row has a violation", async () => {
  const run = (other: Outcome) =>
    runChecks([toPlan([define(other)]), toPlan([define("crash")])], answer);
  await expect(run("holds")).rejects.toThrow("broken");
  expect((await run("violated")).map(({ results }) => format(results))).toEqual([
    "violated",
    "crash",
  ]);
});

test("a violation waits for earlier tasks, and then cancels all that it ends", async () => {
  const tasks = [define("holds"), define("violated"), define("holds", "main"), define("holds")];
  const signals: AbortSignal[] = [];
  const finishers: (() => void)[] = [];
  const running = runCheck(toPlan(tasks), async (task, signal) => {
    signals.push(signal);
    await new Promise<void>((resolve) => finishers.push(resolve));
    return await answer(task);
  });
  async function finishAndListCancelled(i: number): Promise<boolean[]> {
    finishers[i]!();
    await setImmediate();
    return signals.map(({ aborted }) => aborted);
  }

  expect(await finishAndListCancelled(1)).toEqual([false, false, false, false]);
  expect(await finishAndListCancelled(0)).toEqual([false, false, false, true]);
  await finishAndListCancelled(2);
  expect(format((await running).results)).toBe("holds, violated, holds, ended");
});

test("the results do not depend on the order in which tasks finish", async (context) => {
  const anyTask = fc
    .tuple(
      fc.constantFrom<Outcome>("holds", "holds", "unknown", "violated", "error"),
      fc.constantFrom("main", "attempt", "baseline"),
      fc.constantFrom(stable, "NoPanic"),
    )
    .map((fields) => define(...fields));
  const property = fc.property(fc.array(anyTask), fc.scheduler(), async (tasks, scheduler) => {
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
  const fallback = { ...define("violated", "attempt", "Mine"), unlessProved: "anyState" };
  const { results } = await runCheck(toPlan([...tasks, fallback], { omitted }), answer);
  return results.some(({ property, verdict }) => property === "Mine" && verdict === "violated");
}

const proof = define("holds", "attempt", stable, "anyState");
const skipped = buildResult("NoPanic", "not checked", { search: proof.search, cause: "skipped" });

specify("a fallback runs", runsFallback, {
  yes: {
    "its proof has failed": [[define("not checked", "attempt", stable, "anyState")]],
    "a part of it has": [[{ ...proof, properties: [stable, "NoPanic"] }]],
    "a second task of it has": [[proof, define("none found", "attempt", "NoPanic", "anyState")]],
    "only another proof has run": [[define("holds", "attempt", stable, "anyNetwork")]],
    "its proof was skipped": [[], skipped],
    "the base has a violation": [[define("violated", "baseline")]],
  },
  no: {
    "its proof has succeeded": [[proof]],
    "its own property holds there": [
      [
        define("none found", "attempt", stable, "anyState"),
        define("holds", "attempt", "Mine", "anyState"),
      ],
    ],
    "a part of it is vacuous": [[proof, define("vacuous", "attempt", "NoPanic", "anyState")]],
    "the rest of that was skipped": [[proof], skipped],
    "a violation is known": [[define("violated")]],
    "a module has thrown": [[define("error")]],
  },
});

test.for([
  ["holds", ""],
  ["violated", "none found"],
] as const)(
  "a proof that only subsumes its fallback is not reported: %s",
  async ([outcome, left]) => {
    const unasked = define(outcome, "shortcut", stable, "anyState");
    const fallback = { ...define("none found"), unlessProved: "anyState" };
    const { results, advisoryResults } = await runCheck(toPlan([unasked, fallback]), answer);
    expect([results, advisoryResults].map(format)).toEqual([left, ""]);
  },
);

test("progress is reported after each task", async () => {
  const reports: unknown[] = [];
  const plan = toPlan([define("holds"), define("none found")]);
  await runChecks([plan], answer, ({ results }, pending) =>
    reports.push([format(results), pending.length]),
  );
  expect(reports).toEqual([
    ["holds", 1],
    ["holds, none found", 0],
  ]);
});

test("a change that never ran does not pass", async () => {
  const coverage = { unreached: [], differs: false, isExact: true, triesEveryStep: false };
  const execute = () => Promise.resolve([buildResult(stable, "holds", { coverage })]);
  expect(decideOverallVerdict(await runCheck(toPlan([define("holds")]), execute))).toBe("unknown");
});

test("a plan can do without the assessment of its coverage", async () => {
  const coverage = { unreached: [], differs: false, isExact: true, triesEveryStep: false };
  const execute = () => Promise.resolve([buildResult(stable, "holds", { coverage })]);
  const { results } = await runCheck(
    toPlan([define("holds")], { assessesCoverage: false }),
    execute,
  );
  expect(format(results)).toBe("holds");
});

test("a crash is thrown even from an early search of the base", async () => {
  const plan = toPlan([define("crash", "baseline"), define("holds", "baseline"), define("holds")]);
  await expect(runCheck(plan, answer)).rejects.toThrow("broken");
});

test("a fallback that is cancelled while it waits for its proof is neither begun nor listed", async () => {
  const begun: Task[] = [];
  const failing = define("not checked", "main", stable, "anyState");
  const fallback = { ...define("holds"), unlessProved: "anyState" };
  const { results } = await runCheck(
    toPlan([define("violated"), failing, fallback]),
    async (task) => {
      begun.push(task);
      if (task === failing) await setImmediate();
      return await answer(task);
    },
  );
  expect(format(results)).toBe("violated, not checked");
  expect(begun).not.toContain(fallback);
});

test("tasks begin in the order of the plan, even if fallbacks wait for their proofs", async () => {
  const [safe, live] = ["safe", "live"].map((id) => define("not checked", "attempt", stable, id));
  const fallbacks = ["live", "safe"].map((id) => ({ ...define("none found"), unlessProved: id }));
  const tasks = [safe!, live!, ...fallbacks, define("none found")];
  const begun: number[] = [];
  await runCheck(toPlan(tasks), async (task) => {
    begun.push(tasks.indexOf(task));
    if (task === live) await setImmediate();
    return await answer(task);
  });
  expect(begun).toEqual([0, 1, 2, 3, 4]);
});

test("a task that only refutes is reported only for a violation or a doubt", async () => {
  const outcomes = ["holds", "vacuous", "none found", "unknown", "violated"] as const;
  const tasks = outcomes.map((each) => define(each, "refuter"));
  const { results, advisoryResults } = await runCheck(toPlan(tasks), answer);
  expect(format(results)).toBe("unknown, violated");
  // The screen still counts their states.
  expect(format(advisoryResults)).toBe("holds, vacuous, none found");
});

test("the first task of each row begins before the second of any", async () => {
  const begun: string[] = [];
  const plans = [["a1", "a2", "a3"], ["b1"], ["c1", "c2"]].map((ids) =>
    toPlan(ids.map((id) => define("holds", "attempt", stable, id))),
  );
  await runChecks(plans, (task) => {
    begun.push(task.search.id);
    return answer(task);
  });
  expect(begun).toEqual(["a1", "b1", "c1", "a2", "c2", "a3"]);
});
