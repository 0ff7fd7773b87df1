/** The fast explorer against the plain search, on systems made of random tables. */

import assert from "node:assert/strict";
import test from "node:test";
import type { TestContext } from "node:test";

import fc from "fast-check";

import { noLimits } from "../../../checker/explore/explore.ts";
import type { SearchResult } from "../../../checker/explore/explore.ts";
import { canonicalize, stateKey } from "../../../checker/explore/successors.ts";
import { plainSearch, reducedSuccessors } from "./plain-search.ts";
import type { PlainCounts } from "./plain-search.ts";
import type { Property, GlobalState } from "../../../checker/explore/system.ts";
import { countsOf, edgesFrom, exploring } from "./exploring.ts";
import { seededFastCheckOptions } from "../../support/seeded.ts";
import { systemOf, tables, withDoubt, withSinglePosts } from "./toys/random-system.ts";
import type { RandomSystem, Tables } from "./toys/random-system.ts";
import { isSlowSuite } from "../../support/suite.ts";

type State = RandomSystem["initial"][number];

/** Checks that it holds for random tables; a failure prints the seed, and so does the test. */
async function forRandomTables(
  context: TestContext,
  runs: number,
  holds: (given: Tables, isReduced: boolean) => Promise<void>,
): Promise<void> {
  await fc.assert(
    fc.asyncProperty(tables, fc.boolean(), holds),
    seededFastCheckOptions(context, isSlowSuite ? 4 * runs : runs),
  );
}

const statesOf = (explored: SearchResult<State["localStates"][number], number>): readonly State[] =>
  Array.from({ length: explored.states }, (_, number) => explored.stateAt(number));

const nonZero = (counts: Readonly<Record<string, number>>): Readonly<Record<string, number>> =>
  Object.fromEntries(Object.entries(counts).filter(([, count]) => count > 0));

/** Every state's successors by the plain rules, in canonical form, with the marks of the steps. */
function successorsOf(system: RandomSystem, state: State): readonly (readonly [string, number])[] {
  return reducedSuccessors(system, state).steps.map(({ after, edgeLabels }) => [
    stateKey(system, canonicalize(system, after)),
    edgeLabels,
  ]);
}

function tally(system: RandomSystem, states: readonly State[]): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  const add = (name: string): void => {
    counts[name] = (counts[name] ?? 0) + 1;
  };
  for (const state of states) {
    for (const { transition } of reducedSuccessors(system, state).steps) add(transition.kind);
  }
  return counts;
}

test("both searches find as many states, transitions, levels and refusals", async (context) => {
  await forRandomTables(context, 120, async (given, isReduced) => {
    const system = systemOf(given, isReduced);
    const explored = await exploring(system);
    const plain = plainSearch(system);
    assert.deepEqual(countsOf(explored), countsOf(plain));
    assert.deepEqual(nonZero(explored.boundHits), plain.refused);
    assert.equal(explored.frontier, 0);
  });
});

test("where a state may be one of two, both searches go on with both", async (context) => {
  let more = 0;
  await forRandomTables(context, 40, async (given) => {
    const system = withDoubt(systemOf(given, true));
    const found = countsOf(await exploring(system));
    assert.deepEqual(found, countsOf(plainSearch(system)));
    if (found.transitions > plainSearch(systemOf(given, true)).transitions) more += 1;
  });
  context.diagnostic(`in ${more} systems it made a difference`);
  assert.ok(more > 0, "in no system did it make a difference");
});

test("both searches take each kind of action as often", async (context) => {
  await forRandomTables(context, 40, async (given, isReduced) => {
    const system = systemOf(given, isReduced);
    const explored = await exploring(system);
    const taken = nonZero(explored.actions);
    assert.deepEqual(taken, tally(system, statesOf(explored)));
  });
});

test("every state is found once, those of less depth first", async (context) => {
  await forRandomTables(context, 40, async (given, isReduced) => {
    const system = systemOf(given, isReduced);
    const explored = await exploring(system);
    const { depths } = plainSearch(system);
    const keys = statesOf(explored).map((state) => stateKey(system, state));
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
    const system = systemOf(given, isReduced);
    const explored = await exploring(system, { keepsGraph: true });
    const { graph } = explored;
    assert.ok(graph !== null);
    const states = statesOf(explored);
    const keys = states.map((state) => stateKey(system, state));
    assert.equal(graph.states, states.length);
    assert.equal(graph.targets.length, explored.transitions);
    states.forEach((state, number) => {
      const edges = edgesFrom(graph, number).map(([target, edgeLabels]) => [
        keys[target],
        edgeLabels,
      ]);
      assert.deepEqual(edges, successorsOf(system, state));
    });
  });
});

test("the canonical form merges exactly the states that turn into each other", async (context) => {
  await forRandomTables(context, 40, async (given) => {
    const [reduced, unreduced] = [systemOf(given, true), systemOf(given, false)];
    const states = statesOf(await exploring(unreduced));
    const merged = new Set(states.map((state) => stateKey(reduced, canonicalize(reduced, state))));
    assert.deepEqual(new Set(plainSearch(reduced).depths.keys()), merged);
  });
});

type RandomProperty = Property<number, number>;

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
  system: RandomSystem,
  states: readonly State[],
  { depths }: PlainCounts,
): number | null {
  const places = ({
    localStates,
  }: GlobalState<{ readonly place: number }, number>): readonly number[] =>
    localStates.map(({ place }) => place);
  const found = states.flatMap((state) => {
    const depth = depths.get(stateKey(system, state)) ?? 0;
    const isBroken = checkState?.({ localStates: places(state), shared: state.shared }) ?? null;
    const broken = reducedSuccessors(system, state).steps.filter(({ after }) =>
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
    const system = withSinglePosts(systemOf(given, isReduced));
    const explored = await exploring(system, { properties });
    const plain = plainSearch(system);
    const states = statesOf(explored);
    const byKey = new Map(states.map((state) => [stateKey(system, state), state]));
    properties.forEach((property, at) => {
      const violation = explored.violations[at] ?? null;
      const least = leastBreach(property, system, states, plain);
      assert.equal(violation?.depth ?? null, least, property.name);
      const keys = (violation?.path() ?? []).map((state) => stateKey(system, state));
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
    const system = systemOf(given, isReduced);
    const full = await exploring(system);
    const stride = Math.ceil(full.states / 12);
    for (let maxStates = 1; maxStates <= full.states + stride; maxStates += stride) {
      const explored = await exploring(system, { limits: { ...noLimits, maxStates } });
      if (explored.stopReason === null) {
        assert.equal(explored.frontier, 0);
        assert.deepEqual(countsOf(explored), countsOf(full));
      } else {
        assert.equal(explored.stopReason, "states");
        assert.ok(explored.frontier > 0 && explored.states >= maxStates);
      }
    }
  });
});
