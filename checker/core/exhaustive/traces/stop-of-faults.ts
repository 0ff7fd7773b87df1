/**
 * Builds the model in which a trace to a trap is recorded and replayed (see progress/trap.ts).
 *
 * Such a trace has two parts. In the first, any fault may occur. Then comes the step "stopFaults", after
 * which the network is synchronous, and only the request of the trap's goal is allowed.
 */

import type { RecoveryGoal } from "#checker/core/properties/recovery.ts";
import { createUnreducedCluster } from "#model/cluster/cluster.ts";
import { overrideSearchConfig } from "#model/cluster/config.ts";
import { drawOpenTimeout, stopFaults, withoutFaults } from "#model/cluster/faults/stop-faults.ts";
import type { ClusterStep, StepLister } from "#model/cluster/path.ts";
import type { ModelSetup } from "#model/cluster/setup.ts";
import type { ClusterState } from "#model/cluster/system.ts";
import type { RecordableClusterModel } from "#traces/format/record.ts";
import { createUnreducedStateMachine } from "./concretize.ts";

/**
 * Extends a model with the step "stopFaults", and with the synchronous model after that step.
 *
 * @param timeouts - The members' election timeouts at that step. A trap can depend on them, because a
 *   pre-candidate does not choose a new one.
 */
export function withStopOfFaults(
  machine: RecordableClusterModel,
  faulty: Pick<ModelSetup, "variant" | "scenario">,
  goal: RecoveryGoal,
  timeouts: readonly number[],
): RecordableClusterModel {
  const setup = withoutFaults(faulty, goal.budgets ?? {});
  // These steps are concrete, so turn off term normalization. Its checks would reject a module that
  // depends on the size of an index.
  const searchConfig = overrideSearchConfig(setup.searchConfig, { termNormalization: false });
  const synchronous = createUnreducedStateMachine(
    createUnreducedCluster({ ...setup, searchConfig }),
  );

  // A state does not say whether faults have stopped, so we remember the states that come after that
  // step.
  const statesAfterStop = new WeakSet<ClusterState>();

  const successors: StepLister = (state, member) => {
    if (statesAfterStop.has(state)) {
      const steps = synchronous.successors(state, member);
      for (const { after } of steps) statesAfterStop.add(after);
      return steps;
    }
    const stop = createStopStep(state, setup, timeouts);
    statesAfterStop.add(stop.after);
    const others = machine.successors(state, member);
    return member === undefined || member === stop.action.member ? [stop, ...others] : others;
  };
  return { ...machine, successors };
}

function createStopStep(
  before: ClusterState,
  setup: ModelSetup,
  timeouts: readonly number[],
): ClusterStep {
  const members = before.localStates.map((member, i) => {
    // The timeouts may come from an edited trace, in which one is missing or is not an integer.
    const timeout = Math.trunc(timeouts[i]!) || 0;
    return drawOpenTimeout(member, timeout, setup.scenario.electionTick);
  });
  // Every step belongs to a member, so this one is attributed to the first that is running.
  const member = (members.find(({ up }) => up) ?? members[0]!).node.id;
  const drawn = members.map(({ node }) => node.timeout);
  const action = { kind: "stopFaults", member, timeouts: drawn } as const;
  return { action, events: [], sent: [], edgeLabels: 0, before, after: stopFaults(members, setup) };
}
