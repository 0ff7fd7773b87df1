/**
 * Tests that a "holds" covers every step of the model. Wherever the unreduced search reaches a tripwire
 * (see tripwires.support.ts), each method must find it, decline, or print a bound that leaves it out.
 */

import { countBy, memoize, partition, uniq, uniqBy } from "es-toolkit";
import { expect, test } from "vitest";

import { methods } from "#test/support/plan.ts";
import { listBounds } from "#checker/model-check/check/list-bounds.ts";
import { invariantSearch } from "#checker/core/exhaustive/invariants/invariant-search.ts";
import { progressSearch } from "#checker/core/exhaustive/progress/progress-search.ts";
import { userLivenessSearch } from "#checker/core/exhaustive/progress/user-liveness.ts";
import type { Method } from "#checker/core/findings/method.ts";
import { absentMemberProof } from "#checker/model-check/methods/proofs/absent-member/absent-member-proof.ts";
import {
  termByTermProof,
  termByTermProofInScenario,
} from "#checker/model-check/methods/proofs/any-network/term-by-term-proof.ts";
import { anyStateProof } from "#checker/model-check/methods/proofs/any-state/any-state-proof.ts";
import { untimedProof } from "#checker/model-check/methods/proofs/untimed/untimed-proof.ts";
import { buildModel } from "#checker/model-check/options/setup.ts";
import { loadProperties } from "#checker/model-check/options/property-files.ts";
import { askAnyNetwork } from "#test/support/samples.ts";
import { extendedTest, selectBySuite, slowTest } from "#test/support/suite.ts";
import {
  getTripwire,
  listReachedWires,
  models,
  nameWire,
  runMethod,
  type ModelName,
  type Wire,
} from "./tripwires.support.ts";
import { roundBoundProof } from "#checker/model-check/methods/proofs/round-bound/round-bound-proof.ts";

const modelNames = selectBySuite<ModelName[]>({
  fast: ["the leader is down"],
  slow: Object.keys(models) as ModelName[],
});

/** The fast suite has the inputs that no message announces, which a proof has to think of itself. */
const isSelected = selectBySuite<(wire: Wire) => boolean>({
  fast: ({ input, role }) => !input.startsWith("Msg") && role !== "leader",
  slow: () => true,
});

const listWires = memoize((model: ModelName) =>
  listReachedWires(model, selectBySuite({ fast: 300, slow: 2000 }))
    .filter(isSelected)
    .map((wire) => ({ ...wire, model })),
);

/** Each wire, in the model in which the fewest states lead to it. */
const listDistinctWires = () =>
  uniqBy(
    modelNames.flatMap(listWires).sort((a, b) => a.states - b.states),
    nameWire,
  );

type Question = Parameters<typeof loadProperties>[0][number];

const askInModel = (model: ModelName, property: Question, wire?: Wire) => ({
  scope: { kind: "scenario" } as const,
  setup: buildModel(getTripwire(wire), models[model]),
  properties: loadProperties([property]),
});

/** Lets a proof meet the wires of each model in which it accepts the module without a wire. */
async function meetInScenarios(proof: Method, property: string) {
  const missed: string[] = [];
  let met = 0;
  for (const model of modelNames) {
    if ((await runMethod(proof, askInModel(model, property))).outcome !== "missed") continue;
    for (const wire of listWires(model)) {
      const { outcome } = await runMethod(proof, askInModel(model, property, wire));
      if (outcome === "missed") missed.push(`${model}: ${nameWire(wire)}`);
      met += 1;
    }
  }
  return { missed, met };
}

test("every method that can say that a property holds is tested below", () => {
  const tested = [invariantSearch, progressSearch, userLivenessSearch].map(({ name }) => name);
  const proofs = [untimedProof, absentMemberProof, anyStateProof, roundBoundProof, termByTermProof];
  const deciding = methods.filter(({ kind }) => kind !== "sample").map(({ name }) => name);
  expect(uniq(deciding).sort()).toEqual([...tested, ...proofs.map(({ name }) => name)].sort());
});

test("the proof without tick counters misses no wire", async () => {
  const met = selectBySuite({ fast: 13, slow: 184 });
  expect(await meetInScenarios(untimedProof, "NoPanic")).toEqual({ missed: [], met });
});

slowTest("the absent-member proof misses no wire", async () => {
  expect(await meetInScenarios(absentMemberProof, "StepDowns:0")).toEqual({ missed: [], met: 48 });
});

test("the proof from any state declines every module, and so meets no wire", async () => {
  const outcome = await meetInScenarios(anyStateProof, "EventuallyStableLeader");
  expect(outcome).toEqual({ missed: [], met: 0 });
});

test("the proof with relaxed timers declines every wire, in a model that it otherwise decides", async () => {
  const model = "the leader is down";
  const run = async (variant: Parameters<typeof buildModel>[0]) => {
    const setup = buildModel(variant, { ...models[model], delay: 0 });
    return (await runMethod(roundBoundProof, { ...askInModel(model, "StepDowns"), setup })).outcome;
  };
  expect(await run("etcd-3.6")).toBe("missed");
  for (const wire of listWires(model)) expect(await run(getTripwire(wire))).toBe("declined");
});

/** Returns the words by which the bounds of the proof on any network may leave out a wire. */
function nameExclusion({ input, condition }: Wire): string | undefined {
  if (condition === "a compacted log" || input.startsWith("MsgSnap")) return "snapshot";
  if (/transfer|MsgTimeoutNow/i.test(input)) return "transfer";
  return /readIndex/i.test(input) ? "read" : undefined;
}

slowTest("the proof on any network misses no wire that its bounds include", async () => {
  // The proof tests every invariant at once, and proves none if it suspects any.
  const ask = (wire?: Wire, effort = 0.2) =>
    askAnyNetwork(getTripwire(wire), ["ElectionSafety"], { effort });
  expect((await runMethod(termByTermProof, ask())).outcome).toBe("missed");
  const { scope, setup } = ask();
  const printed = listBounds(scope, setup).conditions!.find((each) => each.startsWith("no "));
  const [excluded, included] = partition(listDistinctWires(), (wire) => !!nameExclusion(wire));
  for (const wire of excluded) expect(printed).toContain(nameExclusion(wire));
  const missed: string[] = [];
  for (const wire of included) {
    // A fifth of the usual audit is enough for nearly all of them, and takes a fifth of the time.
    const misses = async (effort?: number) =>
      (await runMethod(termByTermProof, ask(wire, effort))).outcome === "missed";
    if ((await misses()) && (await misses(1))) missed.push(nameWire(wire));
  }
  const counts = { met: included.length, excluded: excluded.length };
  expect({ missed, ...counts }).toEqual({ missed: [], met: 90, excluded: 47 });
});

/** Lets the proof from a scenario's state meet some wires, each in one of the models that it accepts. */
async function meetFromScenarios(isWanted: (wire: Wire) => boolean) {
  const isMissed = async (model: ModelName, wire?: Wire) => {
    const scope = { kind: "scenario", maxNewEntries: 1 } as const;
    const task = { ...askInModel(model, "ElectionSafety", wire), scope };
    return (await runMethod(termByTermProofInScenario, task)).outcome === "missed";
  };
  const accepted: ModelName[] = [];
  for (const model of modelNames)
    if (listWires(model).some(isWanted) && (await isMissed(model))) accepted.push(model);

  const wanted = uniqBy(accepted.flatMap(listWires).filter(isWanted), nameWire);
  const missed: string[] = [];
  for (const wire of wanted) if (await isMissed(wire.model, wire)) missed.push(nameWire(wire));
  return { missed, met: wanted.length };
}

const isAboutSnapshots = ({ input }: Wire): boolean => input.startsWith("MsgSnap");

slowTest(
  "the proof from a scenario's state misses no wire in a snapshot or its report",
  async () => {
    expect(await meetFromScenarios(isAboutSnapshots)).toEqual({ missed: [], met: 5 });
  },
);

extendedTest("the proof from a scenario's state misses no other wire", async () => {
  const outcome = await meetFromScenarios((wire) => !isAboutSnapshots(wire));
  expect(outcome.missed).toEqual([]);
  expect(outcome.met).toBeGreaterThan(50);
});

const wires = selectBySuite({ fast: 13, slow: 137 });
const trivial = { name: "Trivial", description: "It holds.", eventually: () => true };

/** Each search, a property that no wire violates, and how many wires it meets with each reduction. */
const searches: [Method, Question, Record<string, number>][] = [
  [invariantSearch, "ElectionSafety", { "term normalization": wires }],
  [progressSearch, "StableLeaderReachable", { "term normalization": wires, "down members": 18 }],
  [userLivenessSearch, trivial, {}],
];

for (const [search, property, reduced] of selectBySuite({
  fast: searches.slice(0, 1),
  slow: searches,
}))
  test(`${search.name} sees every wire, with each reduction that accepts a module`, async () => {
    const unseen: string[] = [];
    const used: string[] = [];
    for (const wire of listDistinctWires()) {
      const task = askInModel(wire.model, property, wire);
      const { outcome, reductions } = await runMethod(search, task, wire.states);
      if (outcome !== "found") unseen.push(nameWire(wire));
      used.push("wires", ...uniq(reductions));
    }
    const met = { wires, "lazy timeouts": wires, ...reduced };
    expect({ unseen, met: countBy(used, String) }).toEqual({ unseen: [], met });
  });
