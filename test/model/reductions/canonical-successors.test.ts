/**
 * Tests that canonicalization commutes with every step and merges states that differ only by a term
 * offset.
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { canonicalizeState, computeSuccessors } from "#model/system/successors.ts";
import { clusterStateKey } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { enqueueMessage } from "#model/cluster/inbox.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { asLogIndex, asNodeId } from "#model/raft/ids.ts";
import { createMessage, type Message } from "#model/raft/message.ts";
import type { NodeState } from "#model/raft/node.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { buildModelSetup } from "#test/support/model.ts";
import { arbitraryModelSetup } from "#test/support/random-config.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { selectBySuite } from "#test/support/suite.ts";

type State = ClusterTransitionSystem["initial"][number];

const canonicalKeyOf = (system: ClusterTransitionSystem, state: State): string =>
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
  expect(canonicalKeyOf(system, form), "canonicalization is not idempotent").toBe(
    clusterStateKey(form),
  );
  const [concrete, reduced] = [state, form].map((from) => computeSuccessors(system, from));
  const hitsCapacity = reduced?.refused.includes("capacity") === true;
  if (hitsCapacity || reduced?.steps.some(({ after }) => hitsBound(system, after)) === true) return;
  const keys = (successors: typeof concrete): readonly string[] =>
    (successors?.steps ?? [])
      .map(({ after, edgeLabels }) => `${edgeLabels} ${canonicalKeyOf(system, after)}`)
      .toSorted();
  expect(keys(reduced)).toStrictEqual(keys(concrete));
  expect(reduced?.refused.toSorted()).toStrictEqual(concrete?.refused.toSorted());
}

function walk(
  setup: ModelSetup,
  choices: readonly number[],
  visit: (system: ClusterTransitionSystem, state: State) => void,
): void {
  const system = createReducedCluster(setup);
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

test("the canonical order of unordered messages is the same for small and large indexes", () => {
  const { variant, ...setup } = buildModelSetup("etcd-3.4", {
    budgets: {},
    searchConfig: { order: "any" },
  });
  const system = createReducedCluster({ variant, ...setup });
  const [initial] = system.initial;
  const buildResponse = (from: NodeState, index: number): Message =>
    createMessage(asNodeId(3), "MsgAppResp", from, { index: asLogIndex(index) });
  const forms = [9, 99, 2000].map((index) => {
    const localStates = initial.localStates.map((localState, processIndex) => {
      const from = initial.localStates[0]?.node;
      if (processIndex !== 2 || from === undefined) return localState;
      const both = [index + 1, index].map((messageIndex) => buildResponse(from, messageIndex));
      return both.reduce(
        (member, message) => enqueueMessage(member, message, setup.searchConfig),
        localState,
      );
    });
    return canonicalKeyOf(system, { ...initial, localStates });
  });
  expect(new Set(forms).size).toBe(1);
});

const { maxLength, runs } = selectBySuite({
  fast: { maxLength: 80, runs: 3 },
  slow: { maxLength: 160, runs: 40 },
});

const choices = fc.array(fc.nat(), {
  minLength: 40,
  maxLength,
  size: "max",
});

test("a state and its canonical form have the same canonical successors", async (context) => {
  await fc.assert(
    fc.property(arbitraryLongSetup, choices, (setup, walkChoices) =>
      walk(setup, walkChoices, assertCommutes),
    ),
    { ...createSeededFastCheckOptions(context, runs), endOnFailure: true },
  );
});

test("a walk that starts at a different term has the same canonical forms", async (context) => {
  await fc.assert(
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
        expect(shiftedForms).toStrictEqual(forms);
      },
    ),
    { ...createSeededFastCheckOptions(context, runs), endOnFailure: true },
  );
});
