/** Tests that the samples, the judge and the report follow a module's `timing`. */

import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import { planForVariant } from "#checker/library/replay/other-variant.ts";
import { generateExecutions } from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import { followSchedule, listRunSteps } from "#checker/model-check/methods/sampling/trace.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, scaleSamples, selectTasks } from "#test/support/plan.ts";
import { getTestSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";
import { edit, examplePath, checkPart, formatScreen } from "./designs.support.ts";
import { writeFile } from "./modules.support.ts";

const planTimedSample = (variant: string, seed: number, effort = 1) =>
  selectTasks(planFor(variant, { seed, effort }), "timed-faults");

const onDemand = findCase("lease-on-demand");

const declare = (base: string, timing: string): string =>
  writeFile(`export const variant = { extends: "${base}", timing: ${timing} };`);

extendedTest.for([
  ["etcd-3.6", "{ skew: 1, delay: 0 }"],
  ["etcd-3.1.4", "{ skew: 2, delay: 1 }"],
  ["etcd-3.6+parallel-fsync", "{ skew: 1 }"],
] as const)("the model repeats the timed executions of %s with %s", ([base, timing], context) => {
  const { setup, scope } = planTimedSample(declare(base, timing), getTestSeed(context)).tasks[0]!;
  if (scope.kind !== "sample") throw new Error("expected a sample");
  const { checked } = loadVariantSteps(setup.variant);
  const rare = timing.includes("delay") ? ["lose", "reportSnapshot"] : ["losePower"];
  const missing = new Set([...rare, "duplicate", ...(base === "etcd-3.1.4" ? [] : ["advance"])]);
  const options = { ...scope, setup, sizes: [3], electionTicks: [3] };
  let [repeated, skipped] = [0, 0];
  for (const { runner, states } of generateExecutions(options, checked)) {
    const execution = states.findLast(({ length }) => length <= 100) ?? runner.initial;
    // The report of a snapshot is rare, and the model is slow to repeat an execution.
    const failure = { runner, execution, down: [] };
    const hasReport = () =>
      listRunSteps(failure, checked).some(({ action }) => action.kind === "reportSnapshot");
    if (repeated >= 15 && missing.has("reportSnapshot") && !hasReport() && (skipped += 1) < 5000)
      continue;
    const { path } = followSchedule(failure, checked);
    for (const { action } of path.steps) missing.delete(action.kind);
    repeated += 1;
    if ((repeated >= 15 && missing.size === 0) || repeated === 500) break;
  }
  expect([...missing]).toEqual([]);
});

extendedTest.for([`${findCase("promised-lease")}+joint`, examplePath, `${onDemand}+joint`])(
  "the timed sample raises no alarm for %s",
  async (variant, context) => {
    const plan = scaleSamples(planTimedSample(variant, getTestSeed(context)), 0.15);
    const { results } = await runPlan(plan);
    expect(
      results.filter((each) => each.verdict === "violated" || each.cause === "suspicion"),
    ).toEqual([]);
  },
);

extendedTest.for<[string, () => string, string]>([
  ["ignores the age of an answer", () => edit(" - age", "", findCase("lease-from-send")), "read"],
  [
    "a read renews from a late answer",
    () => edit("left, isGranted: true", "left: span, isGranted: true", onDemand),
    "read",
  ],
  [
    "a follower forgets on a notice",
    () => edit("if (wait === 0) return forget({});", "return forget({ own: none });", onDemand),
    "input",
  ],
  ["is etcd's", () => declare("etcd-3.6+lease-reads", "{ skew: 1, delay: 0 }"), "read"],
])("a lease that %s serves a stale read", async ([, getVariant, kind], context) => {
  const { traces } = await runPlan(planTimedSample(getVariant(), getTestSeed(context), 2));
  const trace = traces["LinearizableReads"]!;
  expect([trace.network.skew, replay(trace).ok]).toEqual([1, true]);
  expect(trace.steps.map(({ action }) => action.kind)).toContain(kind);
  const table = formatCounterexample(trace).join("\n");
  const isFolded = trace.network.loss > 2;
  expect(table.split("Lost messages:")).toHaveLength(isFolded ? 2 : 1);
  if (isFolded) expect(table).not.toContain("misses");
});

extendedTest("a timed sample that answers no read does not pass", async (context) => {
  const variant = edit(
    "const { left,",
    'if (input.kind === "readIndex") return ignore(node);\nconst { left,',
  );
  const plan = scaleSamples(planTimedSample(variant, getTestSeed(context)), 0.01);
  const { verdict, results } = await runPlan(plan);
  expect(verdict).toBe("unknown");
  expect(JSON.stringify(results)).toContain("no execution within the module's timing answered");
});

extendedTest(
  "a lease without timing is told about it, and its trace does not count with it",
  async (context) => {
    const [variant, seed] = [edit("timing: { skew: 1, delay: 0 },", ""), getTestSeed(context)];
    const outcome = await checkPart(variant, { seed, row: "random-faults" });
    expect(formatScreen(outcome)).toContain("declare its bounds, as in timing:");

    const trace = outcome.traces["LinearizableReads"]!;
    const timed = resolveVariant(findCase("promised-lease"));
    expect(() => planForVariant(trace, timed)).toThrow(/only with timing.skew 1/);
    const forged = replay({ ...trace, variant: timed.name, rules: timed.rules });
    expect(JSON.stringify(forged)).toContain("only with timing.skew 1");
  },
);

extendedTest("a failure names the timing, and no advice follows", async () => {
  const text = formatScreen(await checkPart(findCase("sofa-jraft-34"), { row: "timed-faults" }));
  expect(text).toMatch(/^FAIL .*within its timing/);
  expect(text).not.toContain("declare its bounds");
});
