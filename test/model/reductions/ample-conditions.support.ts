/** Shared by ample-conditions.test.ts and ample-conditions.slow.test.ts. */

import assert from "node:assert/strict";

import { test } from "vitest";

import { computeSuccessors } from "../../../checker/explore/successors.ts";
import { clusterStateKey } from "../../../model/cluster/cluster.ts";
import type { ClusterAction } from "../../../model/cluster/actions.ts";
import type { ClusterTransitionSystem } from "../../../model/cluster/system.ts";
import { createCluster } from "../../../model/reductions/compose.ts";
import { assertForRandomSetups } from "../../support/random-config.ts";

type State = ClusterTransitionSystem["initial"][number];

interface Step {
  readonly processIndex: number;
  readonly action: ClusterAction;
  readonly after: State;
}

const listSteps = (cluster: ClusterTransitionSystem, state: State): readonly Step[] =>
  computeSuccessors(cluster, state).steps.map(({ processIndex, transition, after }) => ({
    processIndex,
    action: transition.action,
    after,
  }));

/**
 * Returns the only step that the reduced search takes from a state, or null if it takes all steps.
 */
function findAmpleStep(
  cluster: ClusterTransitionSystem,
  state: State,
  steps: readonly Step[],
): Step | null {
  for (const [processIndex, localState] of state.localStates.entries()) {
    const { transitions, ample } = cluster.transitions(processIndex, localState);
    const transition = ample === null ? undefined : transitions[ample];
    if (transition === undefined) continue;
    // Equal messages can differ in age, so the action alone does not identify the step.
    const key = cluster.localStateKey(transition.localState);
    const isAmple = (step: Step): boolean =>
      step.processIndex === processIndex &&
      JSON.stringify(step.action) === JSON.stringify(transition.action) &&
      cluster.localStateKey(step.after.localStates[processIndex]!) === key;
    return steps.find(isAmple) ?? null;
  }
  return null;
}

/**
 * Tests whether an action of the receiving member is exempt from the commutativity check. An action
 * is exempt if it drops or duplicates the message, or advances the election timer after a restart.
 * ample-commutativity.test.ts covers these actions.
 */
const isExempt = ({ kind }: ClusterAction): boolean =>
  ["lose", "duplicate", "crash", "isolate", "peersConnect"].includes(kind);

/** Describes a step that does not commute with the ample step, or returns null if there is none. */
function findNonCommutingStep(
  cluster: ClusterTransitionSystem,
  steps: readonly Step[],
  ample: Step,
): string | null {
  const ampleAction = JSON.stringify(ample.action);
  const afterAmpleFirst = new Set(
    listSteps(cluster, ample.after).map(({ after }) => clusterStateKey(after)),
  );
  for (const other of steps) {
    if (other === ample || (other.processIndex === ample.processIndex && isExempt(other.action)))
      continue;
    const ampleSecond = listSteps(cluster, other.after).filter(
      ({ processIndex, action }) =>
        processIndex === ample.processIndex && JSON.stringify(action) === ampleAction,
    );
    // A member that removes itself stops and drops the message. Both orders must still agree.
    const hasStopped = !other.after.localStates[ample.processIndex]!.up;
    if (hasStopped && afterAmpleFirst.has(clusterStateKey(other.after))) continue;
    if (ampleSecond.length === 0)
      return `${ampleAction} cannot be taken after ${JSON.stringify(other.action)}`;
    if (!ampleSecond.some(({ after }) => afterAmpleFirst.has(clusterStateKey(after)))) {
      return `${ampleAction} and ${JSON.stringify(other.action)} do not commute`;
    }
  }
  return null;
}

export function testAmpleConditions(runs: number): void {
  test("the chosen ample step commutes with every other step", async (context) => {
    let compared = 0;
    await assertForRandomSetups(context, runs, async (setup, choices) => {
      const cluster = createCluster(setup);
      let state: State = cluster.initial[0];
      for (const choice of choices) {
        const steps = listSteps(cluster, state);
        const ample = findAmpleStep(cluster, state, steps);
        if (ample !== null) {
          assert.equal(findNonCommutingStep(cluster, steps, ample), null);
          compared += 1;
        }
        const step = steps[choice % Math.max(1, steps.length)];
        if (step === undefined) return;
        state = step.after;
      }
    });
    void context.annotate(`${compared} ample steps checked`);
    assert.ok(compared > 0, "no step was ample");
  });
}
