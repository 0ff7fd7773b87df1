/** Continues a trace from any of its steps, for interactive exploration in the browser. */

import { createUniformBudgets, overrideSearchConfig } from "../../model/cluster/config.ts";
import type { Trace, TraceStep } from "../../traces/schema/documents.ts";
import { toTraceStep } from "../../traces/trace/record.ts";
import { replayTraceSteps } from "../../traces/trace/replay.ts";
import type { ModelClusterState, ClusterStepWithOutputs } from "../../traces/trace/record.ts";
import type {
  EnabledStepsRequest,
  EnabledStepsResponse,
} from "../../traces/viewer/exploration-panel.tsx";
import { createClusterForTrace, createUnreducedStateMachine } from "../check/concretize.ts";
import type { TraceSetup } from "../check/concretize.ts";

/**
 * Replays a prefix of a trace, takes the steps that the user has chosen, and lists the steps that
 * are then enabled.
 *
 * @throws If the prefix does not replay or a chosen step is not enabled.
 */
export function listEnabledStepsAfterTracePrefix({
  trace,
  after,
  allowFaults,
  chosen,
}: EnabledStepsRequest): EnabledStepsResponse {
  const machine = createUnreducedStateMachine(
    createClusterForTrace(allowFaults ? withFaults(trace) : trace),
  );
  const start = replayPrefix(trace, after);
  let state = allowFaults ? refillFaultBudgets(start, trace) : start;
  const record = (step: ClusterStepWithOutputs): TraceStep =>
    toTraceStep(state, step, machine, trace.rules.wording);
  const taken: TraceStep[] = [];
  for (const choice of chosen) {
    const step = machine.successors(state)[choice];
    if (step === undefined) throw new Error("the chosen step is not enabled");
    taken.push(record(step));
    state = step.after;
  }
  return {
    taken,
    choices: machine.successors(state).map(record),
    limitingBounds: machine.limitingBounds(state),
  };
}

/** Replays the first `after` steps of a trace and returns the resulting state. */
function replayPrefix(
  { loop, loopIterations, history, ...trace }: Trace,
  after: number,
): ModelClusterState {
  const prefix: Trace = { ...trace, kind: "walk", steps: trace.steps.slice(0, after) };
  const machine = createUnreducedStateMachine(createClusterForTrace(trace));
  const replayed = replayTraceSteps(prefix, machine);
  if (!replayed.ok) throw new Error(replayed.error);
  return replayed.states.at(-1) ?? machine.initial;
}

/** The fault budgets that apply once the user branches off the trace with faults enabled. */
const branchBudgets = createUniformBudgets(2);
const branchLosses = 3;

const withFaults = (trace: Trace): TraceSetup => ({
  ...trace,
  scenarioSettings: {
    ...trace.scenarioSettings,
    budgets: branchBudgets,
    targets: trace.members.map((_, processIndex) => processIndex + 1),
  },
  ...overrideSearchConfig(trace, { loss: branchLosses }),
});

function refillFaultBudgets(
  state: ModelClusterState,
  { network }: Pick<Trace, "network">,
): ModelClusterState {
  const remainingBudget = {
    ...state.shared.remainingBudget,
    ...branchBudgets,
    losses: branchLosses,
    dups: network.dup,
  };
  return { ...state, shared: { ...state.shared, remainingBudget } };
}
