/** Checks initial states and modules that break a premise of a reduction or of a proof. */

import { readFileSync } from "node:fs";

import * as fc from "fast-check";
import { expect, test } from "vitest";

import type { ScenarioFile } from "#checker/api.ts";
import { resolveModelOptions } from "#checker/model-check/options/setup.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { verifyAbsentMemberCannotDisrupt } from "#checker/model-check/methods/proofs/absent-member/absent-member.ts";
import { adaptModule } from "#checker/model-check/methods/proofs/untimed/module.ts";
import { proveWithoutTickCounters } from "#checker/model-check/methods/proofs/untimed/prove.ts";
import { SymmetryBroken } from "#checker/model-check/methods/proofs/untimed/step-assumptions.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { edgeLabelFlags } from "#model/cluster/edge-labels.ts";
import type { NodeState } from "#model/raft/node.ts";
import { isReductionApplicable } from "#model/reductions/applicability.ts";
import { relabelNode } from "#model/reductions/relabel.ts";
import { loadModule } from "#test/checker/model-check/methods/proofs/untimed.support.ts";
import { simulateRecovery } from "#test/checker/model-check/methods/simulation/simulate.support.ts";
import { check } from "#test/support/api.ts";
import { findCase } from "#test/support/corpus.ts";
import { checkSetup } from "#test/support/plan.ts";
import { findProofFailure, isAnyStateProofApplicable, tryProof } from "#test/support/proofs.ts";
import type { InitialMember } from "#test/support/random-cluster.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { slowTest } from "#test/support/suite.ts";

const readScenario = (name: string) =>
  JSON.parse(readFileSync(findCase(`${name}.json`), "utf8")) as ScenarioFile;

const proveUntimed = (variant: string, scenario: ScenarioFile) =>
  proveWithoutTickCounters(
    resolveModelOptions(variant, { scenario }),
    { invariants: [], hasWrite: false },
    new Limits({ maxStates: 30 }),
  );

for (const [name, property] of [
  ["restored-pair", "LogMatching"],
  ["restored-majority", "LeaderCompleteness"],
] as const) {
  test(`${name} violates ${property}`, async () => {
    const { results } = await check(
      { variant: "etcd-3.6", scenario: readScenario(name) },
      { properties: [property] },
    );
    expect(results[0]!.verdict).toBe("violated");
  });
}

test("the proof without tick counters survives an endless exchange after a write", async () => {
  const setup = resolveModelOptions("etcd-3.6", { scenario: readScenario("restored-majority") });
  const proof = await proveWithoutTickCounters(
    setup,
    { invariants: [], hasWrite: true },
    new Limits(),
  );
  expect(proof.commitsWrite).toBe(false);
});

slowTest("no proof rules out elections if a leader watches a neighbor that is down", async () => {
  const scenario = readScenario("neighbor-down");
  const [plain, watching] = [
    await proveUntimed("etcd-3.6", scenario),
    await tryProof(proveUntimed(findCase("ring-watch.mjs"), scenario)),
  ];
  expect(plain.bounds.get(edgeLabelFlags.campaign)).toBe(0);
  expect(watching?.bounds.get(edgeLabelFlags.campaign)).not.toBe(0);
});

test("a module is not taken for symmetric if any one renaming changes a step", async (context) => {
  const { rules, initial } = createUnreducedCluster(
    resolveModelOptions("etcd-3.6", { scenario: "partition", members: 5 }),
  );
  const leader = initial[0].localStates[2]!.node;
  const describe = ({ id, progress }: NodeState): string => JSON.stringify([id, progress]);
  let trigger = "";
  const variant = loadModule("etcd-3.6", (node, input, rules, base) => {
    const result = base(node, input, rules);
    return describe(node as NodeState) === trigger
      ? { ...result, sent: result.sent.slice(1) }
      : result;
  });
  const { step } = adaptModule(variant, null, true);
  const flags = fc.array(fc.record({ recentActive: fc.boolean(), paused: fc.boolean() }), {
    minLength: 5,
    maxLength: 5,
  });
  const permutations = fc.shuffledSubarray([0, 1, 2, 3, 4], { minLength: 5 });
  const property = fc.property(flags, permutations, (flags, permutation) => {
    const node = {
      ...leader,
      progress: leader.progress.map((peer, i) => ({ ...peer, ...flags[i] })),
    };
    const tick = () => step(node, { kind: "tick", fires: false }, rules);
    trigger = "";
    tick();
    trigger = describe(relabelNode(node, { permutation }));
    expect(tick).toThrow(SymmetryBroken);
  });
  await fc.assert(property, createSeededFastCheckOptions(context, 15));
});

slowTest("the absent-member proof delivers reports about snapshots", async () => {
  const variant = loadModule("etcd-3.5", (node, input, rules, base) =>
    input.kind === "deliver" && input.message.type === "MsgSnapStatus"
      ? { node: { ...node, role: "follower", lead: 0, progress: [] }, sent: [], events: [] }
      : base(node, input, rules),
  );
  const current = { term: 7, commit: 20, compacted: 20, log: [{ term: 7, last: 20 }] };
  const scenario: ScenarioFile = {
    ...readScenario("restored-pair"),
    budgets: { crashes: 1 },
    targets: ["c"],
    cluster: [
      { name: "a", role: "leader", ...current },
      { name: "b", ...current },
      { name: "c", term: 7, commit: 10, log: [{ term: 7, last: 10 }] },
    ],
  };
  const plain = resolveModelOptions("etcd-3.5", { scenario });
  expect(await findProofFailure(verifyAbsentMemberCannotDisrupt(plain, new Limits()))).toBeNull();
  const { results } = await checkSetup(resolveModelOptions(variant, { scenario }), ["StepDowns:0"]);
  expect(results[0]!.verdict).toBe("violated");
});

test("an isolated leader does not end a simulated run, wherever it is listed", async () => {
  const first = readScenario("cut-off-leader-first");
  const [leader, ...others] = first.cluster!;
  const [early, late] = await Promise.all(
    [first, { ...first, cluster: [...others, leader!] }].map((scenario) =>
      simulateRecovery(resolveModelOptions("etcd-3.4+no-check-quorum", { scenario }), {
        runs: 50,
        latency: [5, 15],
      }),
    ),
  );
  expect(early).toStrictEqual(late);
  expect(early!.meanMs!.value).toBeGreaterThan(3000);
});

const follower = {
  term: 2,
  vote: "a",
  commit: 1,
  log: [
    { term: 1, last: 1 },
    { term: 2, last: 2 },
  ],
};
const backup = { term: 1, log: [{ term: 1, last: 1 }] };
const longer = {
  log: [
    { term: 1, last: 1 },
    { term: 2, last: 3 },
  ],
};

/** Changes to the members a, b and c of a healthy cluster that a leads. Each breaks one invariant. */
const inconsistencies: Record<string, Partial<InitialMember>[]> = {
  "a lost vote": [{}, { ...backup, term: 2, vote: null }, backup],
  "a vote for a restored member": [{}, { ...backup, term: 2, vote: "c" }, backup],
  "two leaders in one term": [{}, { role: "leader", vote: "b" }],
  "a term that starts at two indexes": [
    longer,
    {
      log: [
        { term: 1, last: 2 },
        { term: 2, last: 3 },
      ],
    },
  ],
  "a leader without an entry of its term": [{ term: 3 }, { term: 3 }],
  "a leader that has lost entries": [{}, longer],
  "a commit that the leader does not know": [{}, { commit: 2 }],
  "a commit without a quorum": [{ ...longer, commit: 3 }],
  "a better log without a committed entry": [
    { commit: 2 },
    { term: 3, vote: "c" },
    { term: 3, log: [...backup.log, { term: 3, last: 2 }] },
  ],
};

for (const [inconsistency, changes] of Object.entries(inconsistencies)) {
  test(`the arguments that assume Raft's invariants decline ${inconsistency}`, () => {
    for (const applied of [[], changes]) {
      const cluster = [..."abc"].map((name, i): InitialMember => ({
        name,
        role: i === 0 ? "leader" : "follower",
        ...follower,
        ...applied[i],
      }));
      const setup = resolveModelOptions("etcd-3.6", {
        scenario: { ...readScenario("restored-pair"), cluster },
      });
      const isIntact = applied !== changes;
      expect(isReductionApplicable("stableTimers", setup)).toBe(isIntact);
      expect(isReductionApplicable("settledWrite", setup)).toBe(isIntact);
      expect(isAnyStateProofApplicable(setup)).toBe(isIntact);
    }
  });
}

test("the member to replace is not chosen by its position", () => {
  const scenario = { ...readScenario("neighbor-down"), extends: "replace-member" };
  expect(() => resolveModelOptions("etcd-3.6", { scenario })).toThrow(
    /does not say which of its members is replaced/,
  );
});
