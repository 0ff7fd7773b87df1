/**
 * Replays a schedule, which is a list of actions found by `counterexample.ts`, in the concrete
 * cluster model and records it as a trace.
 */

import type { ClusterAction } from "../../model/cluster/actions.ts";
import { messageKey } from "../../model/cluster/member.ts";
import { zeroFaultBudgets, overrideSearchConfig } from "../../model/cluster/config.ts";
import type { Trace } from "../../traces/format/documents.ts";
import { recordTrace } from "../../traces/format/record.ts";
import type { RecordableClusterModel, ClusterStepWithOutputs } from "../../traces/format/record.ts";
import {
  substituteMemberNames,
  createUnreducedStateMachine,
  describeStepViolation,
} from "../analysis/concretize.ts";
import { createTransitionSystemForSetup } from "../variants/transition-system.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import { maxTimeoutsWithoutOutput } from "./counterexample.ts";
import type { CounterexampleScheduleAction } from "./counterexample.ts";

/**
 * Runs a schedule in the concrete model, with fault budgets that are large enough for the schedule.
 *
 * @returns The trace up to the first violation, or null if the model does not reach one.
 */
export function replayScheduleInExactModel(
  base: ModelSetup,
  schedule: readonly CounterexampleScheduleAction[],
  property: ClusterInvariant,
): Trace | null {
  const count = (kind: CounterexampleScheduleAction["kind"]): number =>
    schedule.filter((step) => step.kind === kind).length;
  const budgets = {
    ...zeroFaultBudgets,
    crashes: count("restart"),
    restarts: count("restart"),
    proposals: count("propose"),
  };
  const setup: ModelSetup = {
    variant: base.variant,
    scenario: { ...base.scenario, budgets },
    searchConfig: overrideSearchConfig(base.searchConfig, {
      dup: schedule.filter((_, i) => isDeliveredAgain(schedule, i)).length,
      capacity: base.searchConfig.bounds.capacity + schedule.length,
    }),
  };
  const cluster = createTransitionSystemForSetup(setup);
  const machine = createUnreducedStateMachine(cluster);
  const path = expandSchedule(
    machine,
    schedule,
    maxTimeoutsWithoutOutput * setup.scenario.electionTick,
  );
  for (const [i, { after }] of path.entries()) {
    const violation = describeStepViolation(
      cluster,
      property,
      path[i - 1]?.after ?? machine.initial,
      after,
    );
    if (violation === null) continue;
    const reason = substituteMemberNames(violation, machine.members);
    return recordTrace(
      { ...setup, kind: "counterexample", property: property.name, reason },
      machine,
      path.slice(0, i + 1),
    );
  }
  return null;
}

/**
 * Tests whether the step at `position` delivers a message that a later step delivers again. If so,
 * the network must duplicate the message.
 */
function isDeliveredAgain(
  schedule: readonly CounterexampleScheduleAction[],
  position: number,
): boolean {
  const [key, ...later] = schedule
    .slice(position)
    .map((step) => (step.kind === "deliver" ? messageKey(step.message) : null));
  return typeof key === "string" && later.includes(key);
}

/** Translates a schedule into steps of the model. A step that is not enabled is skipped. */
function expandSchedule(
  machine: RecordableClusterModel,
  schedule: readonly CounterexampleScheduleAction[],
  maxTicks: number,
): ClusterStepWithOutputs[] {
  const path: ClusterStepWithOutputs[] = [];
  let state = machine.initial;
  for (const [i, step] of schedule.entries()) {
    const take = (
      matches: (action: ClusterAction) => boolean,
    ): ClusterStepWithOutputs | undefined => {
      const taken = machine
        .successors(state)
        .find(({ action }) => action.member === step.member && matches(action));
      if (taken === undefined) return undefined;
      path.push(taken);
      state = taken.after;
      return taken;
    };
    if (step.kind === "deliver") {
      const kind = isDeliveredAgain(schedule, i) ? "duplicate" : "deliver";
      take(
        (action) => action.kind === kind && messageKey(action.message) === messageKey(step.message),
      );
    } else if (step.kind === "timeout") {
      const { role } = state.localStates[step.member - 1]!.node;
      for (let ticks = 0; ticks < maxTicks; ticks += 1) {
        const tick =
          take((action) => action.kind === "tick" && action.fires) ??
          take(({ kind }) => kind === "tick");
        if (tick?.sent.length !== 0 || state.localStates[step.member - 1]!.node.role !== role)
          break;
      }
    } else {
      if (step.kind === "restart") take(({ kind }) => kind === "crash");
      take(({ kind }) => kind === step.kind);
    }
  }
  return path;
}
