/** Steps and the canonical form commute, and what differs by a shift has one canonical form. */

import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import {
  canonicalizeState,
  computeSuccessors,
  globalStateKey,
} from "../../../checker/explore/successors.ts";
import { createCluster, resolveSetup } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { asIndex, asNodeId } from "../../../model/raft/ids.ts";
import { enqueueMessage } from "../../../model/cluster/member.ts";
import { createMessage } from "../../../model/raft/message.ts";
import type { Message } from "../../../model/raft/message.ts";
import type { NodeState } from "../../../model/raft/node.ts";
import { arbitraryModelSetup } from "../../support/random-config.ts";
import { seededFastCheckOptions } from "../../support/seeded.ts";
import { isSlowSuite } from "../../support/suite.ts";

type State = ClusterTransitionSystem["initial"][number];

const keyOf = (system: ClusterTransitionSystem, state: State): string =>
  globalStateKey(system, canonicalizeState(system, state));

/** Does the form of this state rest on the length of a gap that was forgotten? A search tells that. */
function hasHit(system: ClusterTransitionSystem, state: State): boolean {
  const { canonical } = system;
  if (canonical === null) return true;
  const signatures = state.localStates.map((localState, processIndex) =>
    canonical.signature(processIndex, localState),
  );
  return (canonical.relabelling(signatures)?.hit ?? null) !== null;
}

/**
 * Whatever can happen to a state can happen to its canonical form, and leads to the same form; but for
 * what rests on a far gap, as when so many entries are sent one by one that a channel is full.
 */
function assertCommutes(system: ClusterTransitionSystem, state: State): void {
  const form = canonicalizeState(system, state);
  assert.equal(
    keyOf(system, form),
    globalStateKey(system, form),
    "the form of the form is another",
  );
  const [real, reduced] = [state, form].map((from) => computeSuccessors(system, from));
  const isTold = reduced?.refused.includes("capacity") === true;
  if (isTold || reduced?.steps.some(({ after }) => hasHit(system, after)) === true) return;
  const keys = (found: typeof real): readonly string[] =>
    (found?.steps ?? [])
      .map(({ after, edgeLabels }) => `${edgeLabels} ${keyOf(system, after)}`)
      .toSorted();
  assert.deepEqual(keys(reduced), keys(real));
  assert.deepEqual(reduced?.refused.toSorted(), real?.refused.toSorted());
}

function walk(
  question: ModelSetup,
  choices: readonly number[],
  visit: (system: ClusterTransitionSystem, state: State) => void,
): void {
  const system = createCluster(question);
  let [state] = system.initial as readonly State[];
  for (const choice of choices) {
    if (state === undefined || hasHit(system, state)) return;
    visit(system, state);
    // In an order that does not depend on numbers' digits.
    const { steps } = computeSuccessors(system, state);
    const keyed = steps.map(({ after }) => [keyOf(system, after), after] as const);
    const sorted = keyed.toSorted(([one], [other]) => (one < other ? -1 : 1));
    state = sorted[choice % Math.max(1, sorted.length)]?.[1];
  }
}

/** Long, with several campaigns and entries: terms and logs must come to differ. */
const question = fc
  .record({ asked: arbitraryModelSetup, proposals: fc.nat(3), crashes: fc.nat(2) })
  .map(({ asked, proposals, crashes }): ModelSetup => ({
    ...asked,
    scenario: {
      ...asked.scenario,
      budgets: { ...asked.scenario.budgets, proposals, crashes, restarts: crashes },
    },
    searchConfig: overrideSearchConfig(asked.searchConfig, { maxCampaigns: null }),
  }));
const choices = fc.array(fc.nat(), { minLength: 60, maxLength: 160, size: "max" });

test("a step from a state and one from its canonical form lead to one canonical form", (context) => {
  fc.assert(
    fc.property(question, choices, (asked, some) => walk(asked, some, assertCommutes)),
    { ...seededFastCheckOptions(context, isSlowSuite ? 200 : 6), endOnFailure: true },
  );
});

test("messages without order have one canonical order, whatever their numbers' digits", () => {
  const { variant, ...asked } = resolveSetup("etcd-3.4", {
    budgets: {},
    searchConfig: { order: "any" },
  });
  const system = createCluster({ variant, ...asked });
  const [initial] = system.initial;
  const answer = (from: NodeState, at: number): Message =>
    createMessage(asNodeId(3), "MsgAppResp", from, { index: asIndex(at) });
  const forms = [9, 99, 2000].map((at) => {
    const localStates = initial.localStates.map((localState, processIndex) => {
      const from = initial.localStates[0]?.node;
      if (processIndex !== 2 || from === undefined) return localState;
      const both = [at + 1, at].map((own) => answer(from, own));
      return both.reduce(
        (member, message) => enqueueMessage(member, message, asked.searchConfig),
        localState,
      );
    });
    return keyOf(system, { ...initial, localStates });
  });
  assert.equal(new Set(forms).size, 1);
});

test("a walk that begins at another term has the same canonical forms", (context) => {
  fc.assert(
    fc.property(question, fc.integer({ min: 2, max: 300 }), choices, (asked, term, some) => {
      const { scenario } = asked;
      // A new member begins at term 0, wherever the others are.
      fc.pre(scenario.steps === undefined && scenario.start !== "figure-8");
      fc.pre(scenario.start !== "bootstrap" && scenario.term > 1 && scenario.cluster === undefined);
      const shifted = { ...asked, scenario: { ...scenario, term } };
      const [forms, others] = [asked, shifted].map((one) => {
        const keys: string[] = [];
        walk(one, some, (system, state) => keys.push(keyOf(system, state)));
        return keys;
      });
      assert.deepEqual(others, forms);
    }),
    { ...seededFastCheckOptions(context, isSlowSuite ? 200 : 6), endOnFailure: true },
  );
});
