/** Tests that the guided moves and the generated starts make joint changes of every mix. */

import { uniq } from "es-toolkit";
import { expect } from "vitest";

import { replay } from "#checker/api.ts";
import { generateStarts } from "#checker/model-check/methods/recovery/draw-starts.ts";
import { toScenario } from "#checker/model-check/methods/recovery/start-scenario.ts";
import { parseScenarioDocument } from "#checker/model-check/options/scenario-files.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { listArbitraryChanges } from "#model/cluster/requests/membership-changes.ts";
import { resolveSetupRules } from "#model/cluster/setup.ts";
import { applyConfChange, membershipOf } from "#model/raft/membership.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, runPlan, selectTasks } from "#test/support/plan.ts";
import { testSeed } from "#test/support/seeded.ts";
import { extendedTest } from "#test/support/suite.ts";
import { toScenarioFile } from "#traces/format/scenario-file.ts";

const setup = buildModel("etcd-3.6+joint", { scenario: "replace-member" });

extendedTest(
  "an operator can request a joint change to every other membership that has a voter",
  () => {
    const rules = resolveSetupRules(setup);
    const [{ localStates }] = createUnreducedCluster(setup).initial;
    const { node } = localStates.find((member) => member.node.role === "leader")!;
    const results = listArbitraryChanges(node, rules)
      .filter(({ kind }) => kind === "enterJoint")
      .map((change) => applyConfChange(membershipOf(node, rules), change));
    // Each of four members is a voter, a learner or neither, and there are two ways to leave.
    const expected = 2 * (3 ** 4 - 2 ** 4 - 1);
    expect(results).toHaveLength(expected);
    expect(uniq(results.map((each) => JSON.stringify(each)))).toHaveLength(expected);
    expect(results.every(({ voters }) => voters.length > 0)).toBe(true);
  },
);

extendedTest("the joint starts mix all kinds of change, and can be saved", async () => {
  const mixes = (await generateStarts(testSeed, 300, "joint")).flatMap((start) => {
    const scenario = toScenario(start, setup.scenario);
    const saved = parseScenarioDocument(toScenarioFile(scenario));
    expect(saved.cluster).toStrictEqual(scenario.cluster);
    return scenario
      .cluster!.flatMap(({ log }) => log.flatMap(({ change }) => change ?? []))
      .flatMap((change) => (change.kind === "enterJoint" ? [change.changes] : []))
      .map((changes) => uniq(changes.map(({ kind }) => kind).sort()).join());
  });
  expect(uniq(mixes)).toHaveLength(2 ** 3 - 1);
});

extendedTest(
  `the generated starts find that joint consensus never ends (seed ${testSeed})`,
  async () => {
    const path = findCase("never-leaves.variant.mjs");
    const plan = selectTasks(planFor(path, { seed: testSeed }), "randomStarts");
    const trace = (await runPlan(plan)).traces["EventuallyCommitted"]!;
    expect(trace.reason).toMatch(/joint consensus never ends by itself/);
    expect(replay(trace).ok).toBe(true);
  },
);
