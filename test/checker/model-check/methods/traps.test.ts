/** Tests the goals of recovery from given states, in which a module is trapped and its base is not. */

import { expect } from "vitest";

import { searchWayOut } from "#checker/core/exhaustive/progress/trap.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { isGoalRequired, recoveryGoals } from "#checker/core/properties/recovery.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { findCase } from "#test/support/corpus.ts";
import { extendedTest } from "#test/support/suite.ts";
import type { ScenarioFile } from "#traces/format/input-files.ts";

const enter = { kind: "enterJoint", changes: [{ kind: "addLearner", member: "b" }] } as const;

/** A leader and its follower, whose second entry is a joint change that should end by itself. */
function describePair(commit: number, applied?: number): ScenarioFile {
  const common = { term: 1, commit, log: [{ term: 1, last: 2, change: enter }] };
  return {
    format: "quorate-scenario",
    version: 2,
    electionTick: 3,
    voters: ["a", "b"],
    cluster: [
      { name: "a", role: "leader", ...common },
      { name: "b", ...common, ...(applied !== undefined && { applied }) },
    ],
  };
}

/** Lists the goals that are required of a variant, and that it cannot reach. */
function listTraps(variant: string, scenario: ScenarioFile): string[] {
  const own = resolveModelOptions(variant.startsWith("etcd") ? variant : findCase(variant), {});
  const setup = { ...resolveModelOptions("etcd-3.6+joint", { scenario }), variant: own.variant };
  const [{ localStates }] = createUnreducedCluster(setup).initial;
  return recoveryGoals
    .filter((goal) => /apply|leave/.test(goal.name) && isGoalRequired(goal, localStates, undefined))
    .filter((goal) => searchWayOut(setup, localStates, goal).outcome !== "wayOut")
    .map(({ name }) => name);
}

extendedTest.for([
  ["etcd-3.6+joint", [], []],
  ["leaves-late", ["leaveJoint"], []],
  ["never-leaves", ["leaveJoint", "leaveJointAfterWrite"], ["leaveJointAfterWrite"]],
] as const)(
  "%s may need a write to leave joint consensus only if it is idle",
  ([name, ...traps]) => {
    expect([listTraps(name, describePair(1)), listTraps(name, describePair(2))]).toStrictEqual(
      traps,
    );
  },
);

extendedTest("a server that applies late must catch up", () => {
  expect(listTraps("etcd-3.6+joint", describePair(2, 1))).toStrictEqual([]);
  expect(listTraps("never-resumes", describePair(2, 1))).toContain("apply");
});
