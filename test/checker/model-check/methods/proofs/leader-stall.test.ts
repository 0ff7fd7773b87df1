/** Compares the search of a leader and one follower with the exact search of the whole cluster. */

import { cartesianProduct } from "es-toolkit";
import { expect, test } from "vitest";

import { checkModel } from "#checker/core/check-model.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { findInvariant } from "#checker/core/properties/properties.ts";
import { leaderStallProof } from "#checker/model-check/methods/proofs/leader-stall/leader-stall-proof.ts";
import { findStallingLeader } from "#checker/model-check/methods/proofs/leader-stall/two-member-model.ts";
import type { ModelOptions } from "#checker/model-check/options/schema.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { planFor, runPlan } from "#test/support/plan.ts";
import { selectBySuite, slowTest } from "#test/support/suite.ts";

const noElection = findInvariant("ElectionRounds:0")!;

const variants = selectBySuite({
  fast: [],
  slow: ["etcd-3.1.4", "etcd-3.6"],
  extended: [
    "etcd-3.1.4",
    "etcd-3.4",
    "etcd-3.4+prevote",
    "etcd-3.6",
    "etcd-3.6+no-check-quorum",
    "etcd-3.7",
  ],
});
const networks: ModelOptions[] = [
  { members: 3 },
  { members: 4 },
  { members: 3, delay: 0 },
  ...selectBySuite<ModelOptions[]>({
    fast: [],
    slow: [],
    extended: [
      { members: 5 },
      { members: 3, delay: 1 },
      { members: 3, skew: 2 },
      { members: 3, partitions: 2 },
    ],
  }),
];

slowTest.for(cartesianProduct(variants, networks))(
  "the pair gives the verdict of the exact search, on both sides of the limit: %s, %j",
  async ([variant, network]) => {
    const verdicts = [];
    for (const pauseTicks of [1, 2, 3, 4]) {
      const setup = buildModel(variant, {
        scenario: "leader-stalls",
        electionTick: 5,
        pauseTicks,
        ...network,
      });
      const problem = { scope: { kind: "scenario" }, setup, properties: [noElection] };
      const [exact] = (await invariantSearch.run(problem, new Limits())).findings;
      const [reduced] = (await checkModel(problem, new Limits(), { methods: [leaderStallProof] }))
        .conclusions;
      expect(reduced!.finding.verdict, `a stall of ${pauseTicks} ticks`).toBe(exact!.verdict);
      verdicts.push(exact!.verdict);
      if (exact!.verdict === "violated") break;
    }
    expect([verdicts[0], verdicts.at(-1)]).toEqual(["holds", "violated"]);
  },
);

test.for<[string, string, ModelOptions]>([
  ["writes", "etcd-3.6", { proposals: 1 }],
  ["a crash", "etcd-3.6", { crashes: 1 }],
  ["lost messages", "etcd-3.6", { loss: 1 }],
  ["any delay", "etcd-3.6", { delay: "async" }],
  ["a follower that stalls", "etcd-3.6", { targets: ["mn-0", "sn-2"] }],
  ["a member's own timeout", "etcd-3.6", { set: ["mn-0.election-tick=5"] }],
  ["a follower that is down", "etcd-3.6", { set: ["mn-0.condition=down"] }],
  ["a broken link", "etcd-3.6", { broken: ["mn-0--sn-2"] }],
  [
    "a leader that is isolated",
    "etcd-3.6",
    { scenario: "leader-crash", crashes: 0, restarts: 0, proposals: 0, partitions: 1 },
  ],
  ["a follower that rejoins", "etcd-3.6", { scenario: "rejoin" }],
  ["a custom variant", "checker/examples/variants/keep-timer.variant.ts", {}],
])("the pair is not used with %s", ([, variant, options]) => {
  expect(findStallingLeader(buildModel("etcd-3.6", { scenario: "leader-stalls" }))).toBe(3);
  expect(
    findStallingLeader(buildModel(variant, { scenario: "leader-stalls", ...options })),
  ).toBeNull();
});

slowTest.for([5, 7])(
  "a check finds the longest harmless stall of %i members, and blames a longer one",
  async (members) => {
    const checkStall = (pauseTicks: number) =>
      runPlan(
        planFor("etcd-3.6", {
          scenario: "leader-stalls",
          members,
          delay: 1,
          pauseTicks,
          properties: [noElection.name],
        }),
      );
    expect((await checkStall(6)).results).toMatchObject([
      { verdict: "holds", method: "leader-stall" },
    ]);
    expect((await checkStall(7)).culprit!.reason).toContain(
      "because the leader sn-2 stalled for 0.7 s",
    );
  },
);
