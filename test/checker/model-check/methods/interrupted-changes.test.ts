/** Tests the generated starts in which the leader has crashed during a membership change. */

import { fileURLToPath } from "node:url";

import { expect } from "vitest";

import { replay } from "#checker/library/traces.ts";
import { listInterruptedChanges } from "#checker/model-check/methods/recovery/draw-starts.ts";
import { hasUninformedVoter } from "#checker/model-check/methods/recovery/small-starts.ts";
import { toScenario } from "#checker/model-check/methods/recovery/start-scenario.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { parseScenarioDocument } from "#checker/model-check/options/scenario-files.ts";
import { checkCore } from "#test/support/core.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { testSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";

extendedTest.for(["etcd-3.7", "etcd-3.6+append-time"])(
  "%s recovers from every such start",
  async (variant) => {
    const setup = buildModel(variant, { electionTick: 3 });
    const starts = listInterruptedChanges();
    expect(starts.length).toBeGreaterThan(60);
    for (const start of starts) {
      const scenario = toScenario(start, setup.scenario);
      const { verdicts } = await checkCore({ ...setup, scenario }, ["EventuallyCommitted"]);
      expect(verdicts, scenario.description).toEqual(["holds"]);
    }
  },
);

extendedTest(
  "without PreVote, a voter that has missed the commit of a change can keep outrunning the other survivor",
  async () => {
    const path = new URL(
      "../../../../checker/examples/variants/keep-timer.variant.ts",
      import.meta.url,
    );
    const setup = buildModel(fileURLToPath(path), { electionTick: 3 });
    const start = listInterruptedChanges().find(
      (each) => hasUninformedVoter(each) && each.change === "promote",
    )!;
    const scenario = toScenario(start, setup.scenario);
    const { verdicts } = await checkCore({ ...setup, scenario }, ["EventuallyStableLeader"]);
    expect(verdicts).toEqual(["violated"]);
  },
);

extendedTest("a saved start keeps its applied indexes, and who is not yet a member", () => {
  const timing = buildModel("etcd-3.6").scenario;
  for (const start of listInterruptedChanges()) {
    const scenario = toScenario(start, timing);
    const { cluster, voters, learners } = parseScenarioDocument(toScenarioFile(scenario));
    expect([cluster, voters, learners]).toStrictEqual([
      scenario.cluster,
      scenario.voters,
      scenario.learners,
    ]);
  }
});

extendedTest.for([
  ["nuraft-270", /lagging commit index/],
  ["waits-after-declining", /late application/],
  ["hashicorp-526", /higher term and a committed demotion/],
] as const)(
  `the generated starts find the livelock of %s (seed ${testSeed})`,
  async ([name, start]) => {
    const plan = planFor(findCase(name), { seed: testSeed });
    const { traces } = await runPlan(selectTasks(plan, "randomStarts"));
    const trace = traces["EventuallyStableLeader"]!;
    expect(JSON.stringify(trace.scenarioSettings)).toMatch(start);
    expect(replay(trace).ok).toBe(true);
  },
);
