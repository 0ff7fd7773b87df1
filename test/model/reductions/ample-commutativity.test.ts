/**
 * Checks that an ample delivery commutes with every other step, in the states of random executions
 * that include faults. A delivery is ample if the partial-order reduction explores no other step
 * from its state (see partial-order.ts).
 */

import * as fc from "fast-check";
import { expect, test } from "vitest";

import { computeSuccessors } from "#model/system/successors.ts";
import type { ClusterAction } from "#model/cluster/actions.ts";
import { clusterStateKey } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterTransitionSystem } from "#model/cluster/system.ts";
import { createReducedCluster } from "#model/reductions/compose.ts";
import { arbitraryModelSetup } from "#test/support/random-config.ts";
import { createSeededFastCheckOptions } from "#test/support/seeded.ts";
import { selectBySuite } from "#test/support/suite.ts";

type State = ClusterTransitionSystem["initial"][number];

interface Step {
  readonly action: string;
  readonly kind: ClusterAction["kind"];
  readonly after: State;
}

const listSteps = (system: ClusterTransitionSystem, state: State): readonly Step[] =>
  computeSuccessors(system, state).steps.map(({ transition, after }) => {
    const { action } = transition;
    return { action: JSON.stringify(action), kind: action.kind, after };
  });

/** Returns the steps that are enabled in `state` and that some member marks as ample. */
function listAmpleSteps(system: ClusterTransitionSystem, state: State): readonly Step[] {
  const ample = state.localStates.flatMap((localState, processIndex) => {
    const enabled = system.transitions(processIndex, localState);
    const transition = enabled.ample === null ? undefined : enabled.transitions[enabled.ample];
    return transition === undefined ? [] : [JSON.stringify(transition.action)];
  });
  return listSteps(system, state).filter(({ action }) => ample.includes(action));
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
 * Asserts that `ample` and `other` reach the same state in either order. If `other` drops or
 * duplicates the message that `ample` delivers, it may instead lead to the same state as `ample`
 * alone, apart from the fault budgets. For a duplication, the states are compared after the
 * delivery. An action can correspond to several steps, because equal messages may differ in age, so
 * it suffices that one pair of those steps commutes.
 */
function assertCommute(system: ClusterTransitionSystem, ample: Step, other: Step): void {
  const key = (state: State): string => clusterStateKey(state);
  const listStepsWithAction = (state: State, action: string): readonly Step[] =>
    listSteps(system, state).filter((step) => step.action === action);
  const [otherFirst, ampleFirst] = [
    listStepsWithAction(other.after, ample.action),
    listStepsWithAction(ample.after, other.action),
  ];
  const label = `${ample.action} and ${other.action}`;
  const action = JSON.parse(other.action) as { message?: unknown };
  const ampleAction = JSON.parse(ample.action) as { member: number; message?: unknown };
  const isSameMessage = JSON.stringify(action.message) === JSON.stringify(ampleAction.message);
  if (isSameMessage && (other.kind === "lose" || other.kind === "duplicate")) {
    const last = other.kind === "lose" ? [other] : otherFirst;
    const endKeys = last.map(({ after }) => key(withoutBudgets(after)));
    if (endKeys.includes(key(withoutBudgets(ample.after)))) return;
    // Otherwise the two steps concern equal messages of different ages.
  }
  expect(ampleFirst.length, `${label}: the ample step disables the other step`).toBeGreaterThan(0);
  const isReceiver = ({ node }: State["localStates"][number]): boolean =>
    node.id === ampleAction.member;
  if (otherFirst.length === 0 && other.after.localStates.find(isReceiver)?.advancing === true) {
    const next = listSteps(system, other.after).filter(({ kind }) => kind === "advance");
    for (const after of ampleFirst)
      assertCommutesWithAdvance(system, ample.action, after.after, next);
    return;
  }
  const endKeys = (otherFirst.length === 0 ? [other] : otherFirst).map(({ after }) => key(after));
  expect(
    ampleFirst.some(({ after }) => endKeys.includes(key(after))),
    label,
  ).toBe(true);
}

/**
 * Asserts that a delivery commutes with the tick advance, in which a restarted member fast-forwards
 * its election timer. The member receives no message until the advance is complete.
 */
function assertCommutesWithAdvance(
  system: ClusterTransitionSystem,
  delivery: string,
  delivered: State,
  next: readonly Step[],
): void {
  expect(next.length, `${delivery} is blocked, but no tick advance is enabled`).toBeGreaterThan(0);
  for (const { action, after } of next) {
    const advanceAfterDelivery = listSteps(system, delivered).find(
      (step) => step.action === action,
    );
    expect.assert(advanceAfterDelivery !== undefined, `${action} is disabled after ${delivery}`);
    const steps = listSteps(system, after);
    const deliveryAfterAdvance = steps.filter((step) => step.action === delivery);
    const advances = steps.filter(({ kind }) => kind === "advance");
    if (deliveryAfterAdvance.length === 0 && advances.length > 0) {
      assertCommutesWithAdvance(system, delivery, advanceAfterDelivery.after, advances);
      continue;
    }
    const endKeys = deliveryAfterAdvance.map((step) => clusterStateKey(step.after));
    expect(endKeys, `${delivery} and ${action}`).toContain(
      clusterStateKey(advanceAfterDelivery.after),
    );
  }
}

function checkRandomWalk(setup: ModelSetup, choices: readonly number[]): number {
  const system = createReducedCluster(setup);
  let compared = 0;
  let [state] = system.initial as readonly State[];
  for (const choice of choices) {
    if (state === undefined) break;
    const before: State = state;
    const steps = listSteps(system, before);
    for (const ample of listAmpleSteps(system, before)) {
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

const runs = selectBySuite({ fast: 5, slow: 100, extended: 250 });

test("an ample delivery commutes with every other step", async (context) => {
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
  await fc.assert(
    fc.property(
      arbitraryModelSetup,
      budgets,
      faults,
      choices,
      (setup, extraBudgets, network, walkChoices) => {
        const scenario = {
          ...setup.scenario,
          targets: [1, 2, 3],
          budgets: { ...setup.scenario.budgets, ...extraBudgets },
        };
        const searchConfig = overrideSearchConfig(setup.searchConfig, {
          ...network,
          maxCampaigns: null,
          ...(setup.searchConfig.network.delay === "async" && { delay: 0 }),
        });
        compared += checkRandomWalk({ ...setup, scenario, searchConfig }, walkChoices);
        // Many models have no ample delivery, so the runs count from the first one that has.
        fc.pre(compared > 0);
      },
    ),
    createSeededFastCheckOptions(context, runs),
  );
  void context.annotate(`${compared} pairs of steps`);
  expect(compared, "no delivery was ample").toBeGreaterThan(0);
});
