/** Shared by symmetric-systems.test.ts and symmetric-systems.slow.test.ts. */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test, type TestContext } from "vitest";

import { applyRelabeling } from "../../../checker/explore/successors.ts";
import { runNaiveSearch, globalStateKey } from "./naive-search.ts";
import { pickSearchCounts, exploreWithTestDefaults } from "./search-helpers.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";
import {
  listProcessPermutations,
  createPermutationRelabeling,
  createSymmetricSystem,
  arbitrarySymmetricSystemTables,
  type SymmetricTransitionSystem,
  type SymmetricSystemTables,
} from "./toys/symmetric-system.ts";

type State = SymmetricTransitionSystem["initial"][number];

export async function forRandomTables(
  context: TestContext,
  numRuns: number,
  assertion: (tables: SymmetricSystemTables) => Promise<void>,
): Promise<void> {
  await fc.assert(
    fc.asyncProperty(arbitrarySymmetricSystemTables, assertion),
    createSeededFastCheckOptions(context, numRuns),
  );
}

/** Returns a key that is the same for all permutations of a state. */
function computeOrbitKey(system: SymmetricTransitionSystem, state: State): string {
  const keys = listProcessPermutations(state.localStates.length).map((permutation) =>
    globalStateKey(system, applyRelabeling(state, createPermutationRelabeling(permutation))),
  );
  return keys.sort()[0] ?? "";
}

/**
 * Returns the minimum depth of each orbit (a set of states that are equal up to permutation) that a
 * search finds.
 */
async function computeOrbitDepths(
  system: SymmetricTransitionSystem,
): Promise<ReadonlyMap<string, number>> {
  const explored = await exploreWithTestDefaults(system, { keepsGraph: true });
  const depths = new Map<string, number>();
  for (let id = 0; id < explored.states; id += 1) {
    const orbit = computeOrbitKey(system, explored.stateAt(id));
    const depth = explored.pathTo(id).length - 1;
    depths.set(orbit, Math.min(depths.get(orbit) ?? depth, depth));
  }
  return depths;
}

export function testSymmetricSystems(runs: number): void {
  test("the explorer and the naive search permute processes identically", async (context) => {
    await forRandomTables(context, runs, async (tables) => {
      const system = createSymmetricSystem(tables, true);
      const [explored, naive] = [await exploreWithTestDefaults(system), runNaiveSearch(system)];
      assert.deepEqual(pickSearchCounts(explored), pickSearchCounts(naive));
      assert.deepEqual(explored.boundHits, naive.refused);
      const keys = Array.from({ length: explored.states }, (_, id) =>
        globalStateKey(system, explored.stateAt(id)),
      );
      assert.deepEqual(new Set(keys), new Set(naive.depths.keys()));
    });
  });

  test("symmetry reduction finds exactly the orbits of the full search, at the same depths", async (context) => {
    let [states, reducedStates] = [0, 0];
    await forRandomTables(context, runs, async (tables) => {
      const [full, reduced] = [
        createSymmetricSystem(tables, false),
        createSymmetricSystem(tables, true),
      ];
      assert.deepEqual(
        new Map([...(await computeOrbitDepths(reduced))].sort()),
        new Map([...(await computeOrbitDepths(full))].sort()),
      );
      states += (await exploreWithTestDefaults(full)).states;
      reducedStates += (await exploreWithTestDefaults(reduced)).states;
    });
    void context.annotate(`${states} states, ${reducedStates} with symmetry reduction`);
    assert.ok(reducedStates < states, "symmetry reduction did not reduce the number of states");
  });
}
