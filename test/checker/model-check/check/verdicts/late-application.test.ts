/** Tests scenarios in which a server is behind in applying its log. */

import { expect, test } from "vitest";

import { buildModel } from "#checker/model-check/options/setup.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { findCase } from "#test/support/corpus.ts";
import { planFor, checkSetup } from "#test/support/plan.ts";
import { slowTest } from "#test/support/suite.ts";
import type { ScenarioFile, ScenarioFileMember } from "#traces/format/input-files.ts";
import { createReducedVsUnreducedOracle, oraclePropertyGroups } from "./oracles.ts";

type Overrides = Partial<ScenarioFileMember>;

const header = { format: "quorate-scenario", version: 2 } as const;

/** Describes a cluster in which a has committed the promotion of c, and by default has then crashed. */
function describePromotion(
  b: Overrides,
  c: Overrides = {},
  a: Overrides = { condition: "down" },
): ScenarioFile {
  const log = [{ term: 1, last: 2, change: { kind: "addVoter", member: "c" } }] as const;
  const cluster = Object.entries({ a, b, c }).map(([name, own]) => ({
    name,
    term: 1,
    commit: 2,
    log,
    ...own,
  }));
  return { ...header, name: "promotion", voters: ["a", "b"], electionTick: 3, cluster };
}

test("a member starts with the applied index that its scenario states", () => {
  const scenario = findCase("two-additions.json");
  const setup = buildModel("etcd-3.6", { scenario });
  const { localStates } = createUnreducedCluster(setup).initial[0];
  expect(
    localStates.map(({ node }) => [node.commit, node.applied, node.isApplyPaused]),
  ).toStrictEqual([
    [3, 3, undefined],
    [3, 3, undefined],
    [3, 1, true],
    [3, 3, undefined],
    [3, 3, undefined],
  ]);
});

test("liveness assumes that a server catches up, although no leader is elected until then", async () => {
  const scenario = describePromotion({ applied: 1 }, { applied: 1 });
  const setup = buildModel("etcd-3.6", { scenario });
  const { results } = await checkSetup(setup, ["EventuallyStableLeader"]);
  expect(results[0]!.verdict).toBe("holds");
});

const fixed = { name: "a", term: 1, commit: 2, log: [{ term: 1, last: 2 }] };
const mistakes: [ScenarioFile, RegExp][] = [
  [describePromotion({ applied: 3 }), /\(b\)\.applied: expected 0 to 2 /],
  [describePromotion({ applied: 0, compacted: 1 }), /\(b\)\.applied: expected 1 to 2 /],
  [describePromotion({ applied: 1, condition: "restarted" }), /applied: expected 2, because/],
  [{ ...header, appliesLate: true }, /appliesLate has no effect: the membership never changes/],
  [
    { ...header, cluster: [fixed, { ...fixed, name: "b", applied: 1 }] },
    /cluster.applied has no effect/,
  ],
];

test.for(mistakes)("an impossible or ineffective lag is an error (%#)", ([scenario, message]) => {
  expect(() => planFor("etcd-3.6", { scenario })).toThrow(message);
});

test("late application has no probability", () => {
  const scenario = describePromotion({ applied: 1 });
  const properties = ["RecoveryTime:3s"];
  expect(() => planFor("etcd-3.6", { scenario, properties })).toThrow(/no probabilities/);
});

// Compares reduced and unreduced searches of scenarios in which a server is behind in applying its log.

const scenarios = [
  describePromotion({ applied: 1 }),
  describePromotion({ commit: 1 }, { applied: 1 }),
  describePromotion({}, { condition: "down" }, { role: "leader", applied: 1 }),
  { ...describePromotion({ commit: 1 }), appliesLate: true } as const,
];

slowTest.for(["safety", "progress"] as const)(
  "with late application, the reductions do not change the results of %s",
  async (name) => {
    const group = oraclePropertyGroups[name];
    const off = { ...group.off, termNormalization: false };
    const compare = createReducedVsUnreducedOracle({ ...group, off }, 20_000);
    for (const scenario of scenarios)
      expect(await compare({ variant: "etcd-3.6", scenario })).toBeGreaterThanOrEqual(4);
  },
);
