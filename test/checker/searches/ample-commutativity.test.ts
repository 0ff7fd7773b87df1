/**
 * Checks on random states, with faults, that an ample delivery (partial-order.ts) commutes with
 * every other step.
 */

import assert from "node:assert/strict";
import test from "node:test";

import fc from "fast-check";

import { overrideSearchConfig } from "../../../model/cluster/config.ts";
import { computeSuccessors, globalStateKey } from "../../../checker/explore/successors.ts";
import { createCluster } from "../../../checker/check/setup.ts";
import type { ModelSetup } from "../../../checker/check/setup.ts";
import type { ClusterAction } from "../../../model/cluster/actions.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import type { MemberTransition } from "../../../model/cluster/member-transition.ts";
import { arbitraryModelSetup } from "../../support/random-config.ts";
import { seededFastCheckOptions } from "../../support/seeded.ts";
import { isSlowSuite } from "../../support/suite.ts";

type State = ClusterTransitionSystem["initial"][number];

interface Step {
  readonly action: string;
  readonly kind: ClusterAction["kind"];
  readonly after: State;
}

const stepsFrom = (system: ClusterTransitionSystem, state: State): readonly Step[] =>
  computeSuccessors(system, state).steps.map(({ transition, after }) => {
    const { action } = transition as MemberTransition;
    return { action: JSON.stringify(action), kind: action.kind, after };
  });

/** The steps of a state that its members call ample. */
function ampleSteps(system: ClusterTransitionSystem, state: State): readonly Step[] {
  const ample = state.localStates.flatMap((localState, processIndex) => {
    const offered = system.transitions(processIndex, localState);
    const transition = offered.ample === null ? undefined : offered.transitions[offered.ample];
    return transition === undefined ? [] : [JSON.stringify(transition.action)];
  });
  return stepsFrom(system, state).filter(({ action }) => ample.includes(action));
}

const withoutBudgets = ({ localStates, shared }: State): State => {
  const remainingBudget = Object.fromEntries(
    Object.keys(shared.remainingBudget).map((name) => [name, 0]),
  );
  return {
    localStates,
    shared: {
      ...shared,
      remainingBudget: remainingBudget as unknown as State["shared"]["remainingBudget"],
    },
  };
};

/**
 * Where the two orders lead to; a step that uses up the same message leaves nothing to come after.
 * Equal messages of different age are one action: one of them has to fit.
 */
function assertCommute(system: ClusterTransitionSystem, ample: Step, other: Step): void {
  const key = (state: State): string => globalStateKey(system, state);
  const again = (state: State, action: string): readonly Step[] =>
    stepsFrom(system, state).filter((step) => step.action === action);
  const [otherFirst, urgentFirst] = [
    again(other.after, ample.action),
    again(ample.after, other.action),
  ];
  const what = `${ample.action} and ${other.action}`;
  const { action } = JSON.parse(`{"action":${other.action}}`) as { action: { message?: unknown } };
  const own = JSON.parse(ample.action) as { member: number; message?: unknown };
  const isOfSameMessage = JSON.stringify(action.message) === JSON.stringify(own.message);
  if (isOfSameMessage && (other.kind === "lose" || other.kind === "duplicate")) {
    const last = other.kind === "lose" ? [other] : otherFirst;
    const ends = last.map(({ after }) => key(withoutBudgets(after)));
    if (ends.includes(key(withoutBudgets(ample.after)))) return;
    // Then it is the same text of another age.
  }
  assert.ok(urgentFirst.length > 0, `${what}: no more after it`);
  const isOwn = ({ node }: State["localStates"][number]): boolean => node.id === own.member;
  if (otherFirst.length === 0 && other.after.localStates.find(isOwn)?.advancing === true) {
    const next = stepsFrom(system, other.after).filter(({ kind }) => kind === "advance");
    for (const after of urgentFirst) assertAdvance(system, ample.action, after.after, next);
    return;
  }
  const ends = (otherFirst.length === 0 ? [other] : otherFirst).map(({ after }) => key(after));
  assert.ok(
    urgentFirst.some(({ after }) => ends.includes(key(after))),
    what,
  );
}

/** A restarted member's ticks pass before it receives: the delivery comes after them, to the same end. */
function assertAdvance(
  system: ClusterTransitionSystem,
  delivery: string,
  delivered: State,
  next: readonly Step[],
): void {
  assert.ok(next.length > 0, `${delivery} has to wait, and nothing advances`);
  for (const { action, after } of next) {
    const same = stepsFrom(system, delivered).find((step) => step.action === action);
    assert.ok(same !== undefined, `${action} is gone after ${delivery}`);
    const steps = stepsFrom(system, after);
    const late = steps.filter((step) => step.action === delivery);
    const advances = steps.filter(({ kind }) => kind === "advance");
    if (late.length === 0 && advances.length > 0) {
      assertAdvance(system, delivery, same.after, advances);
      continue;
    }
    const ends = late.map((step) => globalStateKey(system, step.after));
    assert.ok(ends.includes(globalStateKey(system, same.after)), `${delivery} and ${action}`);
  }
}

function walk(question: ModelSetup, choices: readonly number[]): number {
  const system = createCluster(question);
  let compared = 0;
  let [state] = system.initial as readonly State[];
  for (const choice of choices) {
    if (state === undefined) break;
    const before: State = state;
    const steps = stepsFrom(system, before);
    for (const ample of ampleSteps(system, before)) {
      for (const other of steps) {
        if (other.action === ample.action) continue;
        assertCommute(system, ample, other);
        compared += 1;
      }
    }
    state = steps[choice % Math.max(1, steps.length)]?.after;
  }
  return compared;
}

test("an ample delivery commutes with every other step", (context) => {
  const budget = fc.nat(2);
  const budgets = fc.record({
    crashes: budget,
    restarts: budget,
    partitions: budget,
    heals: budget,
  });
  const faults = fc.record({ loss: budget, dup: budget });
  const choices = fc.array(fc.nat(), { minLength: 40, maxLength: 120, size: "max" });
  let compared = 0;
  fc.assert(
    fc.property(arbitraryModelSetup, budgets, faults, choices, (asked, own, network, some) => {
      const scenario = {
        ...asked.scenario,
        targets: [1, 2, 3],
        budgets: { ...asked.scenario.budgets, ...own },
      };
      const searchConfig = overrideSearchConfig(asked.searchConfig, {
        ...network,
        maxCampaigns: null,
        ...(asked.searchConfig.network.delay === "async" && { delay: 0 }),
      });
      compared += walk({ ...asked, scenario, searchConfig }, some);
    }),
    seededFastCheckOptions(context, isSlowSuite ? 1000 : 12),
  );
  context.diagnostic(`${compared} pairs of steps`);
  assert.ok(compared > 0, "no delivery was ample");
});
