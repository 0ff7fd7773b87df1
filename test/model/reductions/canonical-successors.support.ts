/** Shared by canonical-successors.test.ts and canonical-successors.slow.test.ts. */

import assert from "node:assert/strict";

import fc from "fast-check";
import { test } from "vitest";

import { clusterStateKey } from "../../../model/cluster/cluster.ts";
import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import { canonicalizeState, computeSuccessors } from "../../../checker/explore/successors.ts";
import type { ModelSetup } from "../../../model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { arbitraryModelSetup } from "../../support/random-config.ts";
import { createSeededFastCheckOptions } from "../../support/seeded.ts";

type State = ClusterTransitionSystem["initial"][number];

export const canonicalKeyOf = (system: ClusterTransitionSystem, state: State): string =>
  clusterStateKey(canonicalizeState(system, state));

/**
 * Tests whether canonicalizing a state hits a bound. The canonical form discards the true length of
 * long gaps between log indexes, so the bound is hit if a step has created an index inside such a
 * gap.
 */
function hitsBound(system: ClusterTransitionSystem, state: State): boolean {
  const { canonical } = system;
  if (canonical === null) return true;
  const signatures = state.localStates.map((localState, processIndex) =>
    canonical.signature(processIndex, localState),
  );
  return (canonical.relabeling(signatures)?.boundHit ?? null) !== null;
}

/**
 * Asserts that a state and its canonical form have the same canonical successors. It skips the
 * comparison if a step from the state hits a bound, for example because a leader fills a channel
 * with the entries of a long gap between log indexes (see {@link hitsBound}).
 */
function assertCommutes(system: ClusterTransitionSystem, state: State): void {
  const form = canonicalizeState(system, state);
  assert.equal(
    canonicalKeyOf(system, form),
    clusterStateKey(form),
    "canonicalization is not idempotent",
  );
  const [concrete, reduced] = [state, form].map((from) => computeSuccessors(system, from));
  const hitsCapacity = reduced?.refused.includes("capacity") === true;
  if (hitsCapacity || reduced?.steps.some(({ after }) => hitsBound(system, after)) === true) return;
  const keys = (successors: typeof concrete): readonly string[] =>
    (successors?.steps ?? [])
      .map(({ after, edgeLabels }) => `${edgeLabels} ${canonicalKeyOf(system, after)}`)
      .toSorted();
  assert.deepEqual(keys(reduced), keys(concrete));
  assert.deepEqual(reduced?.refused.toSorted(), concrete?.refused.toSorted());
}

function walk(
  setup: ModelSetup,
  choices: readonly number[],
  visit: (system: ClusterTransitionSystem, state: State) => void,
): void {
  const system = createCluster(setup);
  let [state] = system.initial as readonly State[];
  for (const choice of choices) {
    if (state === undefined || hitsBound(system, state)) return;
    visit(system, state);
    // Sort by canonical key, so that the choice does not depend on concrete terms and indexes.
    const { steps } = computeSuccessors(system, state);
    const keyed = steps.map(({ after }) => [canonicalKeyOf(system, after), after] as const);
    const sorted = keyed.toSorted(([a], [b]) => (a < b ? -1 : 1));
    state = sorted[choice % Math.max(1, sorted.length)]?.[1];
  }
}

/** Generates setups that allow several campaigns and entries, so that terms and logs diverge. */
const arbitraryLongSetup = fc
  .record({ setup: arbitraryModelSetup, proposals: fc.nat(3), crashes: fc.nat(2) })
  .map(({ setup, proposals, crashes }): ModelSetup => ({
    ...setup,
    scenario: {
      ...setup.scenario,
      budgets: { ...setup.scenario.budgets, proposals, crashes, restarts: crashes },
    },
    searchConfig: overrideSearchConfig(setup.searchConfig, { maxCampaigns: null }),
  }));

export function testCanonicalForms({ maxLength, runs }: { maxLength: number; runs: number }): void {
  const choices = fc.array(fc.nat(), {
    minLength: 40,
    maxLength,
    size: "max",
  });

  test("a state and its canonical form have the same canonical successors", (context) => {
    fc.assert(
      fc.property(arbitraryLongSetup, choices, (setup, walkChoices) =>
        walk(setup, walkChoices, assertCommutes),
      ),
      { ...createSeededFastCheckOptions(context, runs), endOnFailure: true },
    );
  });

  test("a walk that starts at a different term has the same canonical forms", (context) => {
    fc.assert(
      fc.property(
        arbitraryLongSetup,
        fc.integer({ min: 2, max: 300 }),
        choices,
        (setup, term, walkChoices) => {
          const { scenario } = setup;
          // A new member starts at term 0 regardless of the terms of the others.
          fc.pre(scenario.steps === undefined && scenario.start !== "figure-8");
          fc.pre(
            scenario.start !== "bootstrap" && scenario.term > 1 && scenario.cluster === undefined,
          );
          const shifted = { ...setup, scenario: { ...scenario, term } };
          const [forms, shiftedForms] = [setup, shifted].map((start) => {
            const keys: string[] = [];
            walk(start, walkChoices, (system, state) => keys.push(canonicalKeyOf(system, state)));
            return keys;
          });
          assert.deepEqual(shiftedForms, forms);
        },
      ),
      { ...createSeededFastCheckOptions(context, runs), endOnFailure: true },
    );
  });
}
