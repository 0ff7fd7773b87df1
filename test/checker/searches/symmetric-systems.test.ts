/** Searches of systems whose slots may change places, against the same ones unreduced. */

import assert from "node:assert/strict";
import test from "node:test";
import type { TestContext } from "node:test";

import fc from "fast-check";

import type { InvariantProperty } from "../../../checker/explore/system.ts";
import {
  canonicalizeState,
  applyRelabelling,
  globalStateKey,
} from "../../../checker/explore/successors.ts";
import { runNaiveSearch } from "./naive-search.ts";
import { pickSearchCounts, exploreWithTestDefaults } from "./search-helpers.ts";
import { seededFastCheckOptions } from "../../support/seeded.ts";
import {
  listProcessPermutations,
  createPermutationRelabelling,
  createSymmetricSystem,
  arbitrarySymmetricSystemTables,
} from "./toys/symmetric-system.ts";
import type { SymmetricTransitionSystem, SymmetricSystemTables } from "./toys/symmetric-system.ts";
import { isSlowSuite } from "../../support/suite.ts";

type State = SymmetricTransitionSystem["initial"][number];

const runs = isSlowSuite ? 250 : 25;
/** So many that something is caught in one of them for certain: it is in each fourth. */
const plantedRuns = 80;

async function forTables(
  context: TestContext,
  numRuns: number,
  holds: (given: SymmetricSystemTables) => Promise<void>,
): Promise<void> {
  await fc.assert(
    fc.asyncProperty(arbitrarySymmetricSystemTables, holds),
    seededFastCheckOptions(context, numRuns),
  );
}

/** The same text for a state and every renaming of it. */
function orbitOf(system: SymmetricTransitionSystem, state: State): string {
  const keys = listProcessPermutations(system.processCount).map((to) =>
    globalStateKey(system, applyRelabelling(state, createPermutationRelabelling(to))),
  );
  return keys.sort()[0] ?? "";
}

/** Of each orbit that a search finds, the least depth. */
async function orbits(system: SymmetricTransitionSystem): Promise<ReadonlyMap<string, number>> {
  const explored = await exploreWithTestDefaults(system, { keepsGraph: true });
  const found = new Map<string, number>();
  for (let number = 0; number < explored.states; number += 1) {
    const orbit = orbitOf(system, explored.stateAt(number));
    const depth = explored.pathTo(number).length - 1;
    found.set(orbit, Math.min(found.get(orbit) ?? depth, depth));
  }
  return found;
}

test("the fast and the plain search exchange slots alike", async (context) => {
  await forTables(context, runs, async (given) => {
    const system = createSymmetricSystem(given, true);
    const [explored, plain] = [await exploreWithTestDefaults(system), runNaiveSearch(system)];
    assert.deepEqual(pickSearchCounts(explored), pickSearchCounts(plain));
    assert.equal(explored.boundHits["purse"], plain.refused["purse"] ?? 0);
    const keys = Array.from({ length: explored.states }, (_, at) =>
      globalStateKey(system, explored.stateAt(at)),
    );
    assert.deepEqual(new Set(keys), new Set(plain.depths.keys()));
  });
});

test("a search with exchanged slots finds each orbit, at its least depth, and no other", async (context) => {
  let [states, reducedStates] = [0, 0];
  await forTables(context, runs, async (given) => {
    const [full, reduced] = [
      createSymmetricSystem(given, false),
      createSymmetricSystem(given, true),
    ];
    assert.deepEqual(
      new Map([...(await orbits(reduced))].sort()),
      new Map([...(await orbits(full))].sort()),
    );
    states += (await exploreWithTestDefaults(full)).states;
    reducedStates += (await exploreWithTestDefaults(reduced)).states;
  });
  context.diagnostic(`${states} states, ${reducedStates} with exchanged slots`);
  assert.ok(reducedStates < states, "nothing was reduced");
});

type ToyProperty = InvariantProperty<string, number>;

const property = (name: string, checkState: ToyProperty["checkState"]): ToyProperty => ({
  name,
  description: "",
  source: "",
  checkState,
  checkTransition: null,
  relevant: () => true,
});

/** One that compares slots with each other, and one that names a slot, for which the reduction is not. */
const symmetric = [0, 1, 2].map((place) =>
  property(`all at ${place}`, ({ localStates }) =>
    localStates.every((seen) => seen.startsWith(String(place))) ? "broken" : null,
  ),
);
const naming = [0, 1, 2].map((place) =>
  property(`the first is at ${place}`, ({ localStates }) =>
    localStates[0]?.startsWith(String(place)) === true ? "broken" : null,
  ),
);

const depthsOf = async (system: SymmetricTransitionSystem, properties: readonly ToyProperty[]) =>
  (await exploreWithTestDefaults(system, { properties })).violations.map(
    (violation) => violation?.depth ?? null,
  );

test("a property that names nobody is violated at the same depth; one that names a slot is caught", async (context) => {
  let caught = 0;
  await forTables(context, plantedRuns, async (given) => {
    const [full, reduced] = [
      createSymmetricSystem(given, false),
      createSymmetricSystem(given, true),
    ];
    assert.deepEqual(await depthsOf(reduced, symmetric), await depthsOf(full, symmetric));
    const [by, without] = [await depthsOf(reduced, naming), await depthsOf(full, naming)];
    if (JSON.stringify(by) !== JSON.stringify(without)) caught += 1;
  });
  context.diagnostic(`a property that names a slot differs in ${caught} of ${plantedRuns} systems`);
  assert.ok(caught > 0, "nothing was caught");
});

/** Forgets who the peer is, which a step may ask: states of different futures become one. */
const forgetful = (system: SymmetricTransitionSystem): SymmetricTransitionSystem => ({
  ...system,
  canonical: {
    signature: () => "",
    relabelling: () => ({
      key: "forget",
      apply: (_processIndex, localState) => ({ ...localState, peer: -1 }),
      hit: null,
    }),
  },
});

test("a canonical form that drops what a step may ask is caught", async (context) => {
  let caught = 0;
  await forTables(context, plantedRuns, async (given) => {
    const [full, reduced] = [
      createSymmetricSystem(given, false),
      forgetful(createSymmetricSystem(given, false)),
    ];
    const places = async (system: SymmetricTransitionSystem): Promise<string> => {
      const explored = await exploreWithTestDefaults(system, { keepsGraph: true });
      const seen = Array.from({ length: explored.states }, (_, at) => {
        const { localStates, shared } = canonicalizeState(reduced, explored.stateAt(at));
        return JSON.stringify([localStates.map(({ place }) => place), shared]);
      });
      return JSON.stringify([...new Set(seen)].sort());
    };
    if ((await places(full)) !== (await places(reduced))) caught += 1;
  });
  context.diagnostic(`caught in ${caught} of ${plantedRuns} systems`);
  assert.ok(caught > 0, "nothing was caught");
});
