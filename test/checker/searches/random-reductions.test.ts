/** Every reduction against the search without it, on random questions. */

import assert from "node:assert/strict";
import test from "node:test";

import { noSearchLimits } from "../../../checker/explore/explore.ts";
import { canonicalizeState, globalStateKey } from "../../../checker/explore/successors.ts";
import { analyzeProgressProperties } from "../../../checker/analysis/progress.ts";
import { findInvariant, safetyProperties } from "../../../checker/properties/properties.ts";
import type { InvariantProperty } from "../../../checker/explore/system.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { zeroFaultBudgets } from "../../../model/cluster/config.ts";
import type { SearchConfigOverrides } from "../../../model/cluster/config.ts";
import type { EnvironmentObservation } from "../../../model/cluster/environment.ts";
import type { MemberObservation } from "../../../model/cluster/member.ts";
import { assertForRandomSetups, withSearchOverrides } from "../../support/random-config.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";
import { isSlowSuite } from "../../support/suite.ts";

type ClusterProperty = InvariantProperty<MemberObservation, EnvironmentObservation>;
type State = ClusterTransitionSystem["initial"][number];

const times = (runs: number): number => (isSlowSuite ? 12 * runs : runs);
const sizeMax = isSlowSuite ? 2000 : 300;

function named(name: string): ClusterProperty {
  const property = findInvariant(name);
  if (property === null) throw new Error(`no property ${name}`);
  return property;
}

/** Broken in most searches, so that there are depths to compare. */
const never = (
  name: string,
  shows: (members: readonly MemberObservation[]) => boolean,
): ClusterProperty => ({
  name,
  description: "",
  source: "",
  checkState: ({ localStates }) => (shows(localStates) ? "it is so" : null),
  checkTransition: null,
  relevant: () => true,
});

const properties: readonly ClusterProperty[] = [
  ...safetyProperties,
  ...["ElectionRounds:0", "ElectionRounds:1", "StepDowns:0"].map(named),
  never(
    "two members lead",
    (members) => members.filter(({ role }) => role === "leader").length > 1,
  ),
  never("nobody leads", (members) => members.every(({ role }) => role !== "leader")),
  never("a candidate", (members) => members.some(({ role }) => role === "candidate")),
  never("one term", (members) => new Set(members.map(({ term }) => term)).size === 1),
  never("three terms", (members) => new Set(members.map(({ term }) => term)).size === 3),
];

interface Observation {
  readonly states: number;
  /** All states up to this depth were found. */
  readonly wholeTo: number;
  /** Per property, the steps to where it is broken first; null: not seen. */
  readonly depths: readonly (number | null)[];
}

async function seen(question: ModelSetup, maxStates: number): Promise<Observation> {
  const limits = { ...noSearchLimits, maxStates };
  const { states, stopReason, depth, violations } = await exploreWithTestDefaults(
    createCluster(question),
    {
      properties,
      limits,
    },
  );
  return {
    states,
    wholeTo: stopReason === null ? Infinity : depth - 1,
    depths: violations.map((violation) => violation?.depth ?? null),
  };
}

const upTo = ({ depths }: Observation, to: number): readonly (readonly [string, number | null])[] =>
  depths.map((depth, at) => [
    properties[at]?.name ?? "",
    depth !== null && depth <= to ? depth : null,
  ]);

/** Those that leave every step of an execution one step. Symmetry alone: symmetry.test.ts. */
const stepwise: readonly (readonly [string, SearchConfigOverrides, SearchConfigOverrides])[] = [
  ["labels", {}, { termNormalization: false }],
  ["timeouts", {}, { timeouts: "eager" }],
  [
    "all of them",
    { symmetry: true },
    { termNormalization: false, timeouts: "eager", symmetry: false },
  ],
];

for (const [name, on, off] of stepwise) {
  test(`${name}: every property is broken at the same depth with and without`, async (context) => {
    let broken = 0;
    await assertForRandomSetups(context, times(5), async (given) => {
      const question = withSearchOverrides(given, { por: false });
      const reduced = await seen(withSearchOverrides(question, on), sizeMax);
      const full = await seen(withSearchOverrides(question, off), sizeMax);
      const to = Math.min(reduced.wholeTo, full.wholeTo);
      assert.deepEqual(upTo(reduced, to), upTo(full, to));
      broken += upTo(full, to).filter(([, depth]) => depth !== null).length;
    });
    context.diagnostic(`${broken} broken properties compared`);
    assert.ok(broken > 0, "no property was broken");
  });
}

/** Of each canonical state found at the depths that a search has seen whole, the least depth. */
async function canonicalDepths(
  cluster: ClusterTransitionSystem,
  canonical: ClusterTransitionSystem,
) {
  const limits = { ...noSearchLimits, maxStates: sizeMax };
  const explored = await exploreWithTestDefaults(cluster, { limits, keepsGraph: true });
  const depths = new Map<string, number>();
  for (let number = 0; number < explored.states; number += 1) {
    const state: State = explored.stateAt(number);
    const key = globalStateKey(canonical, canonicalizeState(canonical, state));
    const depth = explored.pathTo(number).length - 1;
    depths.set(key, Math.min(depths.get(key) ?? depth, depth));
  }
  return { depths, wholeTo: explored.stopReason === null ? Infinity : explored.depth - 1 };
}

type Depths = Awaited<ReturnType<typeof canonicalDepths>>;

/** The states of which one of two searches knows nothing, or another depth. */
function differences(one: Depths, other: Depths): readonly string[] {
  const to = Math.min(one.wholeTo, other.wholeTo);
  const missing = ({ depths }: Depths, from: Depths): readonly string[] =>
    [...depths].flatMap(([key, depth]) =>
      depth <= to && from.depths.get(key) !== depth ? [key] : [],
    );
  return [...missing(one, other), ...missing(other, one)];
}

/** Capacity 8: a channel is never full. */
const comparable = { por: false, capacity: 8 } as const;

test("with canonical labels a search finds the canonical form of each state, at its least depth", async (context) => {
  await assertForRandomSetups(context, times(4), async (given) => {
    const [reduced, full] = [
      createCluster(withSearchOverrides(given, comparable)),
      absoluteOf(given),
    ];
    const found = [
      await canonicalDepths(reduced, reduced),
      await canonicalDepths(full, reduced),
    ] as const;
    assert.deepEqual(differences(...found), []);
  });
});

const absoluteOf = (question: ModelSetup): ClusterTransitionSystem =>
  createCluster(withSearchOverrides(question, { ...comparable, termNormalization: false }));

/** Forgets who leads: members that a lease holds and members that it does not become one. */
function leadless(cluster: ClusterTransitionSystem): ClusterTransitionSystem {
  const { canonical } = cluster;
  if (canonical === null) return cluster;
  const forget = (localState: State["localStates"][number]) =>
    ({ ...localState, node: { ...localState.node, lead: 0 } }) as State["localStates"][number];
  return {
    ...cluster,
    canonical: {
      ...canonical,
      relabelling: (signatures) => {
        const own = canonical.relabelling(signatures);
        const apply = (processIndex: number, localState: State["localStates"][number]) =>
          forget(own === null ? localState : own.apply(processIndex, localState));
        return { key: `${own?.key ?? ""} forgets`, hit: own?.hit ?? null, apply };
      },
    },
  };
}

test("a canonical form that drops a field which a step reads is caught", async () => {
  const question = resolveSetup("etcd-3.1.4", {
    budgets: zeroFaultBudgets,
    searchConfig: comparable,
  });
  const planted = leadless(createCluster(question));
  const found = await canonicalDepths(planted, planted);
  const expected = await canonicalDepths(absoluteOf(question), planted);
  assert.ok(differences(found, expected).length > 0, "the missing lead makes no difference");
});

test("a mutation that gives old entries other indexes is found as soon with canonical labels", async () => {
  const question = resolveSetup("mutant:truncates-committed-entries", {
    scenario: "figure-8",
    budgets: { ...zeroFaultBudgets, transfers: 1 },
    searchConfig: { delay: "sync", maxCampaigns: 1, por: false },
  });
  const found = await seen(question, 4000);
  assert.equal(
    found.depths[properties.findIndex(({ name }) => name === "CommittedEntriesSurvive")],
    2,
  );
  assert.deepEqual(
    found.depths,
    (await seen(withSearchOverrides(question, { termNormalization: false }), 4000)).depths,
  );
});

async function progressIn(question: ModelSetup, maxStates: number): Promise<unknown> {
  const limits = { ...noSearchLimits, maxStates };
  const explored = await exploreWithTestDefaults(createCluster(question), {
    limits,
    keepsGraph: true,
  });
  if (explored.stopReason !== null) return null;
  const { worst, liveness } = analyzeProgressProperties(explored);
  return [
    worst.map((found) => [found.name, found.worst ?? found.atLeast]),
    liveness.map(({ name, verdict }) => [name, verdict]),
  ];
}

/**
 * Deliveries that come first are steps that a shorter execution may do without. Is the question small
 * enough to tell?
 */
async function isAsWithout(question: ModelSetup): Promise<boolean> {
  const plain = withSearchOverrides(question, { por: false });
  const full = await seen(plain, 8 * sizeMax);
  if (full.wholeTo !== Infinity) return false;
  const reduced = await seen(question, 16 * sizeMax);
  full.depths.forEach((depth, at) => {
    const own = reduced.depths[at] ?? null;
    assert.equal(own === null, depth === null, properties[at]?.name);
    assert.ok((own ?? 0) >= (depth ?? 0), `${properties[at]?.name}: ${own}, not ${depth}`);
  });
  assert.ok(reduced.states <= full.states, "more states with the reduction");
  assert.deepEqual(await progressIn(question, 16 * sizeMax), await progressIn(plain, 16 * sizeMax));
  return true;
}

test("deliveries: the same properties are broken, none sooner, with the same worst cases", async (context) => {
  const searchConfig = { maxCampaigns: 1, capacity: 8, skew: 1, loss: 0, dup: 0 };
  const options = { electionTick: 2, budgets: zeroFaultBudgets };
  const fixed = resolveSetup("etcd-3.1.4", {
    ...options,
    searchConfig: { ...searchConfig, delay: "sync" },
  });
  assert.ok(await isAsWithout(fixed), "too many states");
  let compared = 0;
  await assertForRandomSetups(context, times(8), async (given) => {
    const delay = given.searchConfig.network.delay === 1 ? 1 : "sync";
    const scenario = { ...given.scenario, ...options };
    const question = withSearchOverrides({ ...given, scenario }, { ...searchConfig, delay });
    if (await isAsWithout(question)) compared += 1;
  });
  context.diagnostic(`${compared} of ${times(8)} questions searched to their end`);
});
