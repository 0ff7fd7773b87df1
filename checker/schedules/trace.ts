/** Repeats a schedule in the exact cluster model, and records it as a trace. */

import { sumBy } from "es-toolkit";

import { zeroFaultBudgets, overrideSearchConfig } from "../../model/cluster/config.ts";
import type { Member } from "../../model/cluster/member.ts";
import type { ModelSetup } from "../../model/cluster/setup.ts";
import { computeMaxElectionTimeout } from "../../model/raft/election.ts";
import type { Trace } from "../../traces/format/documents.ts";
import { recordTrace } from "../../traces/format/record.ts";
import type { RecordableClusterModel, ClusterStepWithOutputs } from "../../traces/format/record.ts";
import {
  createUnreducedStateMachine,
  findFirstViolation,
  listStates,
} from "../analysis/concretize.ts";
import type { ClusterInvariant } from "../properties/invariants.ts";
import type { ConcreteTimeoutStepFunction, StepFunctionCall } from "../variants/step-call.ts";
import { createReferenceSystem } from "../variants/transition-system.ts";
import { isPlainDataEqual } from "./plain-data.ts";
import { ScheduleRunner } from "./runner.ts";
import type { ScheduleAction, ScheduleStart } from "./runner.ts";

/** A schedule that ends with the violation of an invariant. */
export interface Counterexample {
  readonly start: ScheduleStart;
  readonly schedule: readonly ScheduleAction[];
  readonly property: ClusterInvariant;
}

/**
 * Runs a counterexample in the exact model, with fault budgets that are just large enough for it.
 *
 * @returns The trace up to the first violation, or null if the model does not reach one.
 */
export function recordCounterexample(
  { start, schedule, property }: Counterexample,
  step: ConcreteTimeoutStepFunction,
): Trace | null {
  const calls: StepFunctionCall[] = [];
  const recordingStep: ConcreteTimeoutStepFunction = (node, input, rules) => {
    const result = step(node, input, rules);
    calls.push({ node, input, rules, result });
    return result;
  };
  new ScheduleRunner(start, recordingStep, [property]).run(schedule);

  const setup = allowFaults(start.setup, calls);
  const cluster = createReferenceSystem(setup);
  const machine = createUnreducedStateMachine(cluster);
  const path = followCalls(machine, calls);
  const found = findFirstViolation(cluster, property, listStates(cluster, path));
  if (found === null) return null;
  return recordTrace({ ...setup, ...found }, machine, path.slice(0, (found.claim.step ?? -1) + 1));
}

function allowFaults(
  { variant, scenario, searchConfig }: ModelSetup,
  calls: readonly StepFunctionCall[],
): ModelSetup {
  const count = (kind: string): number => calls.filter(({ input }) => input.kind === kind).length;
  const budgets = {
    ...zeroFaultBudgets,
    crashes: count("restart"),
    restarts: count("restart"),
    proposals: count("propose"),
  };
  return {
    variant,
    scenario: { ...scenario, budgets },
    searchConfig: overrideSearchConfig(searchConfig, {
      dup: calls.filter((_, i) => needsDuplicate(calls, i)).length,
      capacity: searchConfig.bounds.capacity + sumBy(calls, ({ result }) => result.sent.length),
    }),
  };
}

/**
 * Tests whether the call at `position` delivers a message that is delivered again before another
 * copy is sent.
 */
function needsDuplicate(calls: readonly StepFunctionCall[], position: number): boolean {
  const delivery = calls[position]!.input;
  if (delivery.kind !== "deliver") return false;
  for (const { input, result } of calls.slice(position + 1)) {
    if (input.kind === "deliver" && isPlainDataEqual(input.message, delivery.message)) return true;
    if (result.sent.some((sent) => isPlainDataEqual(sent, delivery.message))) return false;
  }
  return false;
}

/** Returns the steps of the model that correspond to the calls, as far as there are any. */
function followCalls(
  machine: RecordableClusterModel,
  calls: readonly StepFunctionCall[],
): ClusterStepWithOutputs[] {
  const path: ClusterStepWithOutputs[] = [];
  for (const [i, call] of calls.entries()) {
    const { node, input, result } = call;
    const listSteps = (kind: string): ClusterStepWithOutputs[] =>
      machine
        .successors(path.at(-1)?.after ?? machine.initial)
        .filter(({ action }) => action.member === node.id && action.kind === kind);
    if (input.kind === "restart") path.push(...listSteps("crash"));
    const next = listSteps(needsDuplicate(calls, i) ? "duplicate" : input.kind).find(
      ({ action, sent, after }) =>
        isPlainDataEqual(Reflect.get(action, "message"), Reflect.get(input, "message")) &&
        isPlainDataEqual(sent, result.sent) &&
        representsResult(after.localStates[node.id - 1]!, call),
    );
    if (next === undefined) break;
    path.push(next);
  }
  return path;
}

/**
 * Tests whether a member of the model, whose election timeout may still be a range, stands for the
 * result of a call. The model clears `pendingConfIndex` when it is no longer needed.
 */
function representsResult(member: Member, { result, rules }: StepFunctionCall): boolean {
  if (member.panic !== null || result.panic !== null) return member.panic === result.panic;
  const { maxTimeout = computeMaxElectionTimeout(rules), ...node } = member.node;
  const { timeout, pendingConfIndex } = result.node;
  return (
    timeout >= node.timeout &&
    timeout <= (node.timeoutOpen ? maxTimeout : node.timeout) &&
    isPlainDataEqual({ ...node, timeout, timeoutOpen: false, pendingConfIndex }, result.node)
  );
}
