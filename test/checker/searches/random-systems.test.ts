/** The fast explorer against the plain search, on systems made of random tables. */

import assert from "node:assert/strict";
import test from "node:test";
import type { TestContext } from "node:test";

import fc from "fast-check";

import { noSearchLimits } from "../../../checker/explore/explore.ts";
import type { SearchResult } from "../../../checker/explore/explore.ts";
import { canonicalizeState, globalStateKey } from "../../../checker/explore/successors.ts";
import { runNaiveSearch, computeReducedSuccessors } from "./naive-search.ts";
import type { NaiveSearchResult } from "./naive-search.ts";
import type { InvariantProperty, GlobalState } from "../../../checker/explore/system.ts";
import { pickSearchCounts, listOutgoingEdges, exploreWithTestDefaults } from "./search-helpers.ts";
import { seededFastCheckOptions } from "../../support/seeded.ts";
import {
  createSystemFromTables,
  arbitrarySystemTables,
  withAmbiguousCanonicalForm,
  withOneMessagePerReceiver,
} from "./toys/random-system.ts";
import type { RandomTransitionSystem, RandomSystemTables } from "./toys/random-system.ts";
import { isSlowSuite } from "../../support/suite.ts";

type State = RandomTransitionSystem["initial"][number];

/** Checks that it holds for random tables; a failure prints the seed, and so does the test. */
async function forRandomTables(
  context: TestContext,
  runs: number,
  holds: (given: RandomSystemTables, isReduced: boolean) => Promise<void>,
): Promise<void> {
  await fc.assert(
    fc.asyncProperty(arbitrarySystemTables, fc.boolean(), holds),
    seededFastCheckOptions(context, isSlowSuite ? 4 * runs : runs),
  );
}

const statesOf = (explored: SearchResult<State["localStates"][number], number>): readonly State[] =>
  Array.from({ length: explored.states }, (_, number) => explored.stateAt(number));

const nonZero = (counts: Readonly<Record<string, number>>): Readonly<Record<string, number>> =>
  Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));

/** Every state's successors by the plain rules, in canonical form, with the marks of the steps. */
function successorsOf(
  system: RandomTransitionSystem,
  state: State,
): readonly (readonly [string, number])[] {
  return computeReducedSuccessors(system, state).steps.map(({ after, edgeLabels }) => [
    globalStateKey(system, canonicalizeState(system, after)),
    edgeLabels,
  ]);
}

function tally(
  system: RandomTransitionSystem,
  states: readonly State[],
): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  const add = (name: string): void => {
    counts[name] = (counts[name] ?? 0) + 1;
  };
  for (const state of states) {
    for (const { transition } of computeReducedSuccessors(system, state).steps)
      add(transition.kind);
  }
  return counts;
}

test("both searches find as many states, transitions, levels and refusals", async (context) => {
  await forRandomTables(context, 120, async (given, isReduced) => {
    const system = createSystemFromTables(given, isReduced);
    const explored = await exploreWithTestDefaults(system);
    const plain = runNaiveSearch(system);
    assert.deepEqual(pickSearchCounts(explored), pickSearchCounts(plain));
    assert.deepEqual(nonZero(explored.boundHits), plain.refused);
    assert.equal(explored.frontier, 0);
  });
});

test("where a state may be one of two, both searches go on with both", async (context) => {
  let more = 0;
  await forRandomTables(context, 40, async (given) => {
    const system = withAmbiguousCanonicalForm(createSystemFromTables(given, true));
    const found = pickSearchCounts(await exploreWithTestDefaults(system));
    assert.deepEqual(found, pickSearchCounts(runNaiveSearch(system)));
    if (found.transitions > runNaiveSearch(createSystemFromTables(given, true)).transitions)
      more += 1;
  });
  context.diagnostic(`in ${more} systems it made a difference`);
  assert.ok(more > 0, "in no system did it make a difference");
});

test("both searches take each kind of action as often", async (context) => {
  await forRandomTables(context, 40, async (given, isReduced) => {
    const system = createSystemFromTables(given, isReduced);
    const explored = await exploreWithTestDefaults(system);
    const taken = nonZero(explored.actions);
    assert.deepEqual(taken, tally(system, statesOf(explored)));
  });
});

test("every state is found once, those of less depth first", async (context) => {
  await forRandomTables(context, 40, async (given, isReduced) => {
    const system = createSystemFromTables(given, isReduced);
    const explored = await exploreWithTestDefaults(system);
    const { depths } = runNaiveSearch(system);
    const keys = statesOf(explored).map((state) => globalStateKey(system, state));
    assert.equal(keys.length, depths.size);
    assert.deepEqual(new Set(keys), new Set(depths.keys()));
    const found = keys.map((key) => depths.get(key) ?? NaN);
    assert.deepEqual(
      found,
      found.toSorted((one, other) => one - other),
    );
  });
});

test("the graph holds each state's plain successors, in order", async (context) => {
  await forRandomTables(context, 40, async (given, isReduced) => {
    const system = createSystemFromTables(given, isReduced);
    const explored = await exploreWithTestDefaults(system, { keepsGraph: true });
    const { graph } = explored;
    assert.ok(graph !== null);
    const states = statesOf(explored);
    const keys = states.map((state) => globalStateKey(system, state));
    assert.equal(graph.states, states.length);
    assert.equal(graph.targets.length, explored.transitions);
    states.forEach((state, number) => {
      const edges = listOutgoingEdges(graph, number).map(([target, edgeLabels]) => [
        keys[target],
        edgeLabels,
      ]);
      assert.deepEqual(edges, successorsOf(system, state));
    });
  });
});

test("the canonical form merges exactly the states that turn into each other", async (context) => {
  await forRandomTables(context, 40, async (given) => {
    const [reduced, unreduced] = [
      createSystemFromTables(given, true),
      createSystemFromTables(given, false),
    ];
    const states = statesOf(await exploreWithTestDefaults(unreduced));
    const merged = new Set(
      states.map((state) => globalStateKey(reduced, canonicalizeState(reduced, state))),
    );
    assert.deepEqual(new Set(runNaiveSearch(reduced).depths.keys()), merged);
  });
});

type RandomProperty = InvariantProperty<number, number>;

/** Broken where the places, as digits, and the shared part make up certain numbers. */
const stateProperty = (divisor: number, rest: number): RandomProperty => ({
  name: `state ${divisor} ${rest}`,
  description: "",
  source: "",
  checkState: ({ localStates, shared }) =>
    localStates.reduce((sum, place) => 3 * sum + place, shared) % divisor === rest
      ? "broken"
      : null,
  checkTransition: null,
  relevant: () => true,
});

const stepProperty = (from: number, to: number): RandomProperty => ({
  ...stateProperty(1, 1),
  name: `step ${from} ${to}`,
  checkTransition: (before, after) => (before === from && after === to ? "broken" : null),
});

const properties = [
  ...[2, 5, 11, 23].map((divisor) => stateProperty(divisor, divisor - 1)),
  ...[0, 1, 2].flatMap((from) =>
    [0, 1, 2].filter((to) => to !== from).map((to) => stepProperty(from, to)),
  ),
];

/** The least depth at which a state or a step breaks a property; null: none does. */
function leastBreach(
  { checkState, checkTransition }: RandomProperty,
  system: RandomTransitionSystem,
  states: readonly State[],
  { depths }: NaiveSearchResult,
): number | null {
  const places = ({
    localStates,
  }: GlobalState<{ readonly place: number }, number>): readonly number[] =>
    localStates.map(({ place }) => place);
  const found = states.flatMap((state) => {
    const depth = depths.get(globalStateKey(system, state)) ?? 0;
    const isBroken = checkState?.({ localStates: places(state), shared: state.shared }) ?? null;
    const broken = computeReducedSuccessors(system, state).steps.filter(({ after }) =>
      places(state).some((place, processIndex) => {
        const next = places(after)[processIndex] ?? place;
        return place !== next && (checkTransition?.(place, next) ?? null) !== null;
      }),
    );
    return [...(isBroken === null ? [] : [depth]), ...broken.map(() => depth + 1)];
  });
  return found.length === 0 ? null : Math.min(...found);
}

test("a broken property is found at its least depth, and only a broken one", async (context) => {
  await forRandomTables(context, 60, async (given, isReduced) => {
    const system = withOneMessagePerReceiver(createSystemFromTables(given, isReduced));
    const explored = await exploreWithTestDefaults(system, { properties });
    const plain = runNaiveSearch(system);
    const states = statesOf(explored);
    const byKey = new Map(states.map((state) => [globalStateKey(system, state), state]));
    properties.forEach((property, at) => {
      const violation = explored.violations[at] ?? null;
      const least = leastBreach(property, system, states, plain);
      assert.equal(violation?.depth ?? null, least, property.name);
      const keys = (violation?.path() ?? []).map((state) => globalStateKey(system, state));
      assert.equal(keys.length, violation === null ? 0 : violation.depth + 1, property.name);
      keys.forEach((key, step) => {
        if (step === 0) return;
        const before = byKey.get(keys[step - 1] ?? "");
        assert.ok(before !== undefined);
        const successors = successorsOf(system, before);
        assert.ok(
          successors.some(([successor]) => successor === key),
          property.name,
        );
      });
    });
  });
});

test("a search that is stopped anywhere says so", async (context) => {
  await forRandomTables(context, 25, async (given, isReduced) => {
    const system = createSystemFromTables(given, isReduced);
    const full = await exploreWithTestDefaults(system);
    const stride = Math.ceil(full.states / 12);
    for (let maxStates = 1; maxStates <= full.states + stride; maxStates += stride) {
      const explored = await exploreWithTestDefaults(system, {
        limits: { ...noSearchLimits, maxStates },
      });
      if (explored.stopReason === null) {
        assert.equal(explored.frontier, 0);
        assert.deepEqual(pickSearchCounts(explored), pickSearchCounts(full));
      } else {
        assert.equal(explored.stopReason, "states");
        assert.ok(explored.frontier > 0 && explored.states >= maxStates);
      }
    }
  });
});
