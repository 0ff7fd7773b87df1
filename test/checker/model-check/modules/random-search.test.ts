/** Tests the random search of a default check, mostly on modules whose changes lie beyond the proof. */

import { median, memoize, minBy } from "es-toolkit";
import { expect, vi, test } from "vitest";

import { replay } from "#checker/api.ts";
import { runTask } from "#checker/model-check/check/run-task.ts";
import type { Task } from "#checker/model-check/check/task.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { isViolated } from "#checker/core/findings/finding.ts";
import { noPanicInvariant, type ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { safetyProperties } from "#checker/core/properties/properties.ts";
import { randomSearch } from "#checker/model-check/methods/sampling/safety-sample.ts";
import type { FailingExecution } from "#checker/model-check/methods/sampling/shrinking/candidate.ts";
import * as shrinking from "#checker/model-check/methods/sampling/shrinking/shrink.ts";
import type { AnyNetworkScope, SampleScope } from "#checker/model-check/methods/scopes.ts";
import { findCase } from "#test/support/corpus.ts";
import { indexResults, resolveWholeSample, planFor, selectTasks } from "#test/support/plan.ts";
import { getTestSeed, testSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { formatCounterexample } from "#traces/render/counterexample.ts";
import { checkPart } from "./designs.support.ts";

const readLocal = "read-local.variant.mjs";

/** Returns the suite's first random search, at the size of a whole sample unless `changes` say otherwise. */
function planSample(name: string, changes: Partial<SampleScope> = {}): Task {
  const [task] = selectTasks(planFor(findCase(name)), "random-faults").tasks;
  return { ...task!, scope: { ...resolveWholeSample(findCase(name)).scope, ...changes } };
}

const run = (task: Task, limits = new Limits()) => runTask(task, { limits }).then(indexResults);

/** One module for each kind of mistake. */
const unsafe = [
  "conf-change-early",
  "duplicate-vote",
  "early-read",
  "learners-count",
  "long-log",
  "read-any-ack",
  "snap-keeps-log",
];

/** One module for each kind of guidance. `npm run bench` checks the whole corpus. */
const rare = [
  "commit-only-in-heartbeats",
  "ignored-snapshot-acks-log",
  "read-acks-counted",
  "votes-new-only",
];

const mistaken = [...unsafe, ...rare].map((name) => `${name}.variant.mjs`);

/** Samples a module once. `shrunk` is the schedule of its traces, and `trace` the shortest of them. */
const findCounterexample = memoize(async (path: string) => {
  const { mock } = vi.spyOn(shrinking, "shrinkFailure").mockClear();
  const { traces } = await run(planSample(path));
  const trace = minBy(Object.values(traces), ({ steps }) => steps.length)!;
  return { traces, trace, shrunk: (await mock.results[0]?.value) as FailingExecution };
});

// A schedule that needs all of its actions can still be long.
extendedTest(`counterexamples are short (seed ${testSeed})`, async () => {
  const lengths: number[] = [];
  for (const path of mistaken) lengths.push((await findCounterexample(path)).trace.steps.length);
  expect(median(lengths), lengths.join()).toBeLessThanOrEqual(40);
  expect(Math.max(...lengths), lengths.join()).toBeLessThanOrEqual(100);
});

for (const path of mistaken) {
  extendedTest(
    `${path} has a minimal counterexample that replays, and marks where it differs (seed ${testSeed})`,
    async () => {
      const { traces, trace, shrunk } = await findCounterexample(path);
      expect("LinearizableReads" in traces || !path.includes("read")).toBe(true);
      expect(replay(trace).ok).toBe(true);
      const { schedule } = shrunk.execution;
      for (const i of schedule.keys())
        expect(shrunk.runner.run(schedule.toSpliced(i, 1)).violated, `action ${i}`).toBeNull();
      for (const line of formatCounterexample(trace))
        expect(line.length, line).toBeLessThanOrEqual(80);
      expect(trace.steps.some(({ differs }) => differs !== undefined)).toBe(true);
    },
  );
}

extendedTest("a message can outlive the restart of its receiver, also in the replay", async () => {
  const { traces } = await run(planSample("openraft-511.variant.mjs", { effort: 3 }));
  const trace = Object.values(traces)[0]!;
  expect(JSON.stringify(trace)).toMatch(/"messagesOutliveCrashes":true/);
  expect(replay(trace).ok).toBe(true);
});

extendedTest(
  "most searches under load find a bug of late application, and the trace shows it",
  async (context) => {
    const first = 3 * getTestSeed(context);
    let found = 0;
    for (let seed = first; seed < first + 3 && found < 2; seed += 1) {
      const sample = planSample("campaigns-before-applying.variant.mjs", {
        effort: 0.3,
        seed,
        loadShare: 1,
      });
      const [trace] = Object.values((await run(sample)).traces);
      if (trace === undefined) continue;
      found += 1;
      expect(trace.scenarioSettings.appliesLate).toBe(true);
      expect(formatCounterexample(trace).join(" ")).toMatch(/stops applying.*applied +index +was/);
      expect(replay(trace).ok).toBe(true);
    }
    expect(found, "two of three seeds must find it").toBe(2);
  },
);

extendedTest(
  "a change that moves to another entry violates LogMatching in that very step",
  async () => {
    const { traces } = await run(planSample("moved-change.variant.mjs"));
    const trace = traces["LogMatching"]!;
    expect(trace.reason).toMatch(/entries of term \d+ with different contents/);
    expect(trace.steps.at(-1)!.differs!).toContain("log");
    expect(replay(trace).ok).toBe(true);
  },
);

extendedTest("shrinking drops late application if it plays no part", async (context) => {
  const firstSeed = getTestSeed(context);
  const violated: string[] = [];
  // Every sample finds the lost vote, but not every one goes on to two leaders.
  for (const seed of [firstSeed, firstSeed + 1, firstSeed + 2]) {
    const { setup, ...task } = planSample("forget-vote.variant.ts", { seed });
    const late = { ...setup, scenario: { ...setup.scenario, appliesLate: true } } as const;
    const { traces } = await run({ ...task, setup: late });
    expect(traces).toHaveProperty("VoteOncePerTerm");
    expect(JSON.stringify(traces)).not.toMatch(/appliesLate|pauseApply/);
    violated.push(...Object.keys(traces));
  }
  expect(violated).toContain("ElectionSafety");
});

const proveSafety = (name: string, scale: number) =>
  checkPart(findCase(name), { row: "any-network", seed: testSeed, scale });

extendedTest.for(["copycat-265", "ack-whole-log-3.6"])(
  "a sample of the proof's scope confirms its suspicion of %s",
  async (name) => {
    expect((await proveSafety(name, 1)).verdict).toBe("fail");
  },
);

extendedTest("a suspicion that nothing confirms is not a pass", async () => {
  const { culprit } = await proveSafety("ack-whole-log-3.5", 0.05);
  expect(culprit).toMatchObject({ verdict: "unknown", cause: "suspicion" });
  expect(culprit!.reason).toMatch(/cannot rule out that a /);
});

async function findTwoLeaders(changes: Partial<SampleScope>) {
  const { traces } = await run(planSample("forget-vote.variant.ts", changes));
  return traces["ElectionSafety"]!;
}

extendedTest.for([1, 2])("with seed %i, only what two leaders need is left", async (seed) => {
  const { members, steps, initial } = await findTwoLeaders({ seed });
  expect(members).toHaveLength(3);
  expect(steps.length, `${steps.length} steps`).toBeLessThanOrEqual(20);
  for (const { term, index, log } of Object.values(initial.members))
    expect(term <= 1 && index <= 3 && log.base.membership === undefined).toBe(true);
});

extendedTest("shrinking keeps a size that the user has chosen", async () => {
  expect((await findTwoLeaders({ sizes: [5] })).members).toHaveLength(5);
});

extendedTest("every invariant is evaluated on a counterexample", async () => {
  const task = planSample("forget-vote.variant.ts");
  const { traces } = await run(task);
  expect.assert("ElectionSafety" in traces);
  const text = formatCounterexample(traces["VoteOncePerTerm"]!).join(" ");
  expect(text).toMatch(/\* +Differs from the base variant: vote is none \(base: \w+-\d\)/);
  const marks = traces["VoteOncePerTerm"]!.steps.flatMap(({ differs }) => differs ?? []);
  expect(marks).toStrictEqual(["vote"]);
});

for (const name of [
  "batched-reads.variant.mjs",
  "commit-by-vote.variant.mjs",
  "flexible-quorum.variant.mjs",
  "snapshot-threshold.variant.mjs",
  "step-down-on-removal.variant.mjs",
  "volatile-commit.variant.mjs",
]) {
  extendedTest(`a sample runs all of ${name}, and neither refutes nor proves it`, async () => {
    const { results } = await run(planSample(name, { effort: 0.04 }));
    for (const result of results)
      expect(result).toMatchObject({
        verdict: "none found",
        coverage: { differs: true, unreached: [] },
      });
  });
}

extendedTest("a sample reports a violation even if the base has it too", async () => {
  // The base variant violates this invariant in the same executions as the module.
  const noLeader: ClusterInvariant = {
    ...noPanicInvariant,
    checkState: ({ localStates }) =>
      localStates.some(({ role }) => role === "leader") ? "a member is leader" : null,
  };
  const inherited = { ...resolveWholeSample(findCase(readLocal)), properties: [noLeader] };
  const { findings } = await randomSearch.run(inherited, new Limits());
  expect(findings.find(isViolated)?.violation).toBe("a member is leader");
});

extendedTest(
  "a trace is recorded if membership changes were allowed, but it needs none",
  async () => {
    const plan = planFor("mutant:minority-quorum", { properties: ["ElectionSafety"] });
    const { setup, scope } = selectTasks(plan, "any-network").tasks[0]!;
    const scenario = {
      ...setup.scenario,
      budgets: { ...setup.scenario.budgets, reconfigurations: 1 },
    };
    const { findings } = await randomSearch.run(
      {
        scope: scope as AnyNetworkScope,
        setup: { ...setup, scenario },
        properties: safetyProperties.filter(({ name }) => name === "ElectionSafety"),
      },
      new Limits(),
    );
    expect(replay(findings[0]!.trace!).ok).toBe(true);
  },
);

test("a sample that is interrupted is unknown", async () => {
  const { results } = await run(planSample(readLocal), new Limits({ isInterrupted: () => true }));
  expect(new Set(results.map(({ verdict }) => verdict))).toStrictEqual(new Set(["unknown"]));
});

test("--scenario leaves out the sample of safety, and --property safety keeps it", () => {
  const isSampled = (options: object) =>
    planFor(findCase(readLocal), options).tasks.some(({ scope }) => scope.kind === "sample");
  expect(isSampled({ scenario: "rejoin" })).toBe(false);
  expect(isSampled({ properties: ["safety"] })).toBe(true);
});
