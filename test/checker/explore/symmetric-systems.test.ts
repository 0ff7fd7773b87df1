/**
 * Compares searches with and without symmetry reduction on random systems of interchangeable
 * processes.
 */

import assert from "node:assert/strict";

import { test } from "vitest";

import type { InvariantProperty } from "../../../checker/explore/system.ts";
import { canonicalizeState } from "../../../checker/explore/successors.ts";
import { exploreWithTestDefaults } from "./search-helpers.ts";
import { createSymmetricSystem, type SymmetricTransitionSystem } from "./toys/symmetric-system.ts";
import { forRandomTables, testSymmetricSystems } from "./symmetric-systems.support.ts";

/**
 * The number of runs for tests that must detect an unsound reduction. About one in four random
 * systems exposes such a reduction.
 */
const detectionRuns = 80;

testSymmetricSystems(12);

type ToyProperty = InvariantProperty<string, number>;

const buildProperty = (name: string, checkState: ToyProperty["checkState"]): ToyProperty => ({
  name,
  description: "",
  source: "",
  checkState,
  checkTransition: null,
  relevant: () => true,
});

/** These properties treat all processes alike, so symmetry reduction preserves them. */
const symmetricProperties = [0, 1, 2].map((location) =>
  buildProperty(`all at ${location}`, ({ localStates }) =>
    localStates.every((observation) => observation.startsWith(String(location)))
      ? "violated"
      : null,
  ),
);
/** These properties refer to process 0, so symmetry reduction is unsound for them. */
const asymmetricProperties = [0, 1, 2].map((location) =>
  buildProperty(`process 0 is at ${location}`, ({ localStates }) =>
    localStates[0]?.startsWith(String(location)) === true ? "violated" : null,
  ),
);

const findViolationDepths = async (
  system: SymmetricTransitionSystem,
  properties: readonly ToyProperty[],
) =>
  (await exploreWithTestDefaults(system, { properties })).violations.map(
    (violation) => violation?.depth ?? null,
  );

test("symmetry reduction preserves symmetric properties, but not those that name a process", async (context) => {
  let detected = 0;
  await forRandomTables(context, detectionRuns, async (tables) => {
    const [full, reduced] = [
      createSymmetricSystem(tables, false),
      createSymmetricSystem(tables, true),
    ];
    assert.deepEqual(
      await findViolationDepths(reduced, symmetricProperties),
      await findViolationDepths(full, symmetricProperties),
    );
    const [reducedDepths, fullDepths] = [
      await findViolationDepths(reduced, asymmetricProperties),
      await findViolationDepths(full, asymmetricProperties),
    ];
    if (JSON.stringify(reducedDepths) !== JSON.stringify(fullDepths)) detected += 1;
  });
  void context.annotate(
    `an asymmetric property differs in ${detected} of ${detectionRuns} systems`,
  );
  assert.ok(detected > 0, "no random system exposed the unsound reduction");
});

/** Adds an unsound canonical form that clears `peer`, although transitions depend on it. */
const withoutPeerField = (system: SymmetricTransitionSystem): SymmetricTransitionSystem => ({
  ...system,
  canonical: {
    signature: () => "",
    relabeling: () => ({
      key: "without peer",
      apply: (_processIndex, localState) => ({ ...localState, peer: -1 }),
      boundHit: null,
    }),
  },
});

test("detects a canonical form that drops a field on which transitions depend", async (context) => {
  let detected = 0;
  await forRandomTables(context, detectionRuns, async (tables) => {
    const [full, reduced] = [
      createSymmetricSystem(tables, false),
      withoutPeerField(createSymmetricSystem(tables, false)),
    ];
    const describeReachable = async (system: SymmetricTransitionSystem): Promise<string> => {
      const explored = await exploreWithTestDefaults(system, { keepsGraph: true });
      const keys = Array.from({ length: explored.states }, (_, id) => {
        const { localStates, shared } = canonicalizeState(reduced, explored.stateAt(id));
        return JSON.stringify([localStates.map(({ location }) => location), shared]);
      });
      return JSON.stringify([...new Set(keys)].sort());
    };
    if ((await describeReachable(full)) !== (await describeReachable(reduced))) detected += 1;
  });
  void context.annotate(`detected in ${detected} of ${detectionRuns} systems`);
  assert.ok(detected > 0, "no random system exposed the unsound reduction");
});
