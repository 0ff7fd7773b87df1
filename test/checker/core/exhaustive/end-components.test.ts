/** Compares the draws that the explorer records, and their end components, with a plain solver. */

import { range } from "es-toolkit";
import * as fc from "fast-check";
import { expect, test } from "vitest";

import { exploreStateSpace } from "#checker/core/explore/explore.ts";
import { Limits } from "#checker/core/explore/limits.ts";
import { labelOutsideEndComponents } from "#checker/core/graph/end-components.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { selectBySuite } from "#test/support/suite.ts";
import { listGraphEdges } from "./graph-helpers.ts";
import { findWinningStates, type Choice } from "./plain-end-components.ts";

/** The last three labels each make an outcome disappear, in one of the ways in which that can happen. */
const [wanted, fault, outside, omitted, skipped, refused] = [1, 2, 4, 8, 16, 32];
const stateCount = 5;

function listTransitions({ outcomes }: Choice) {
  const draw = outcomes.length > 1 ? { draw: { outcomeCount: outcomes.length } } : {};
  return outcomes
    .filter(({ labels }) => labels !== omitted)
    .map(({ to, labels }) => ({
      ...draw,
      kind: "step",
      localState: to,
      edgeLabels: labels,
      messages: [],
      sharedEffect: labels === refused ? "refuse" : null,
    }));
}

/** Lists the wanted edges that lie in an end component. */
async function listRecurringEdges(choices: readonly Choice[], ample: number | null = null) {
  const { graph } = await exploreStateSpace<number, null, null, null>(
    {
      initial: range(stateCount).map((state) => ({ localStates: [state], shared: null })),
      transitions(_processIndex, state) {
        const transitions = choices.filter(({ from }) => from === state).flatMap(listTransitions);
        return { transitions, ample: transitions.length > 0 ? ample : null, refused: [] };
      },
      findExcludedLabels: () => skipped,
      guard: () => ({ shared: null, refusedBy: "bound" }),
      receive: () => expect.unreachable(),
      localStateKey: String,
      sharedKey: String,
      canonical: null,
      observe: () => null,
      observeShared: () => null,
    },
    { properties: [], keepsGraph: true, limits: new Limits() },
  );
  const options = { excludedLabels: fault, requiredLabels: wanted, outsideLabel: outside };
  const labeled = labelOutsideEndComponents(graph!, options);
  return labeled === null
    ? []
    : listGraphEdges(labeled).filter(([, , labels]) => labels === wanted);
}

/** Asks the plain solver about each wanted edge by itself. */
function listExpectedEdges(choices: readonly Choice[]) {
  const usable = choices.filter(({ outcomes }) => outcomes.every(({ labels }) => labels <= wanted));
  function recurs(edge: Choice["outcomes"][number]): boolean {
    const marked = usable.map(({ from, outcomes }) => ({
      from,
      outcomes: outcomes.map((each) => (each === edge ? each : { ...each, labels: 0 })),
    }));
    return findWinningStates(marked, wanted).size > 0;
  }
  return usable.flatMap(({ from, outcomes }) =>
    outcomes.filter(recurs).map(({ to }) => [from, to, wanted]),
  );
}

test("an edge is in an end component exactly if a scheduler can repeat it whatever is drawn", async (context) => {
  const state = fc.nat(stateCount - 1);
  const labels = fc.oneof(
    { weight: 6, arbitrary: fc.constantFrom(0, wanted) },
    { weight: 1, arbitrary: fc.constantFrom(fault, omitted, skipped, refused) },
  );
  const outcomes = fc.array(fc.record({ to: state, labels }), { minLength: 1, maxLength: 3 });
  const systems = fc.array(fc.record({ from: state, outcomes }), { minLength: 5, maxLength: 12 });

  const answers = new Set<boolean>();
  const agrees = fc.property(systems, async (choices) => {
    const found = await listRecurringEdges(choices);
    expect(found.toSorted()).toEqual(listExpectedEdges(choices).toSorted());
    answers.add(found.length > 0);
  });
  await fc.assert(
    agrees,
    createSeededFastCheckOptions(context, selectBySuite({ fast: 100, slow: 2000 })),
  );
  expect(answers.size).toBe(2);
});

const stays = { to: 0, labels: wanted };
const leaves = { to: 1, labels: wanted };

test("one way out of a draw is enough, however many outcomes it has", async () => {
  const outcomes = range(5000).map(() => stays);
  expect(await listRecurringEdges([{ from: 0, outcomes }])).toHaveLength(5000);
  expect(await listRecurringEdges([{ from: 0, outcomes: [...outcomes, leaves] }])).toEqual([]);
});

test("an outcome that a search takes alone does not become the scheduler's choice", async () => {
  expect(await listRecurringEdges([{ from: 0, outcomes: [stays, leaves] }], 0)).toEqual([]);
});
