/** Tests that safety and progress share a task where one search decides both, and that no result changes by it. */

import { pick } from "es-toolkit";
import { expect, test } from "vitest";

import type { CheckRequestOptions } from "#checker/model-check/check/check-options.ts";
import type { Plan } from "#checker/model-check/check/plan.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { checkModel } from "#checker/core/check-model.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import {
  withInvariantReductions,
  withProgressReductions,
} from "#checker/core/exhaustive/reductions.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { buildRollout } from "#checker/model-check/options/build-rollout.ts";
import { resolveVariant } from "#checker/model-check/options/setup.ts";
import { selectReductions } from "#model/reductions/registry.ts";
import { planFor, selectTasks, toProblem } from "#test/support/plan.ts";
import { specify } from "#test/support/specify.ts";
import { extendedTest } from "#test/support/suite.ts";

const stable = "EventuallyStableLeader";
const faults = { crashes: 1, restarts: 1 };

const findJoined = ({ tasks }: Plan): Task | undefined =>
  tasks.find(
    ({ scope, properties }) =>
      scope.kind === "scenario" && properties.includes("NoPanic") && properties.includes(stable),
  );

specify(
  "the tasks for safety and progress",
  ([variant, options]: [string, CheckRequestOptions]) =>
    findJoined(planFor(variant, options)) ? "one" : "two",
  {
    one: {
      "members crash": ["etcd-3.6", faults],
      "a message is lost": ["etcd-3.6", { loss: 1 }],
      "five members rejoin": ["etcd-3.6", { scenario: "rejoin", members: 5 }],
    },
    two: {
      "both searches are small": ["etcd-3.6", { scenario: "rejoin" }],
      "terms grow without PreVote": ["etcd-3.4", faults],
      "the proof covers no delay": ["etcd-3.6", { ...faults, delay: 1 }],
      "progress gets a longer timeout": ["etcd-3.6", { ...faults, scenario: "bootstrap" }],
    },
  },
);

test("a joined task has the time of both", () => {
  expect(findJoined(planFor("etcd-3.6", faults))!.maxSeconds).toBe(120);
});

/** Runs a task as it is, and also as one task for safety and one for the rest. */
async function runBothWays(task: Task) {
  const run = (properties: readonly string[]) =>
    runTask({ ...task, properties }, { limits: new Limits() });
  const safety = safetyProperties.map(({ name }) => name);
  const parts = Map.groupBy(task.properties, (name) => safety.includes(name));
  const apart = [];
  for (const properties of parts.values()) apart.push(...(await run(properties)));
  const joined = await run(task.properties);

  const summarize = (results: typeof joined) =>
    results.map((result) => pick(result, ["property", "verdict", "worstCase"]));
  expect(summarize(joined)).toStrictEqual(summarize(apart));
  return new Set(joined.map(({ method }) => method));
}

extendedTest("one untimed proof shows what two did", async () => {
  const options = { ...faults, members: 5, properties: ["safety", stable, "ElectionRounds"] };
  const methods = await runBothWays(findJoined(planFor("etcd-3.6", options))!);
  expect(methods).toStrictEqual(new Set(["any-state", "untimed"]));
});

function planRollout(to: string, search: string): Task {
  const rollout = buildRollout(resolveVariant("etcd-3.4"), resolveVariant(to));
  return selectTasks(planFor(rollout, { electionTick: 3 }), search).tasks[0]!;
}

test("a rolling restart has the same reductions for invariants as for progress", () => {
  const { setup } = planRollout("etcd-3.4+prevote", "leader-last");
  const configs = [
    withProgressReductions(setup.searchConfig),
    withInvariantReductions(setup, safetyProperties[0]!),
  ];
  const [ofProgress, ofSafety] = configs.map((searchConfig) =>
    selectReductions({ ...setup, searchConfig }),
  );
  expect(ofProgress).toStrictEqual(ofSafety);
});

extendedTest("one graph of a rolling restart shows what two searches did", async () => {
  const task = planRollout("etcd-3.4+prevote", "leader-last");
  expect(task.properties).toEqual(expect.arrayContaining([stable, "NoPanic"]));
  expect(await runBothWays(task)).toStrictEqual(new Set(["exact-progress"]));
});

extendedTest.for([
  ["etcd-3.4+prevote", "etcd-3.4", "holds", "holds"],
  ["test/corpus/rollouts/tikv-7747.mjs", "etcd-3.6", "undecided", "violated"],
] as const)(
  "in a rollout of %s, the search for progress clears StepDowns:0 only if it holds",
  async ([to, from, ...expected]) => {
    const rollout = buildRollout(resolveVariant(from), resolveVariant(to));
    const problem = toProblem(selectTasks(planFor(rollout), "any-mixture").tasks[0]!);
    const verdicts = [];
    for (const methods of [[progressSearch], [progressSearch, invariantSearch]]) {
      const { conclusions } = await checkModel(problem, new Limits(), { methods });
      verdicts.push(conclusions[0]!.finding.verdict);
    }
    expect(verdicts).toStrictEqual(expected);
  },
);
