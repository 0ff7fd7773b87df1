/** The executions that the checker finds of real variants: lassos, witnesses of worst cases. */

import { computeComparisonRow } from "../../../checker/check/comparison.ts";
import { createClusterForTrace, createStateMachine } from "../../../checker/check/concretize.ts";
import { resolveLimits, createSilentContext } from "../../../checker/check/search-context.ts";
import { resolveSetup } from "../../../checker/check/setup.ts";
import { scenarioNames, clusterSettingsOf } from "../../../model/cluster/scenarios.ts";
import type { Rules } from "../../../model/raft/rules.ts";
import type { Trace } from "../../../traces/schema/documents.ts";
import type { MachineStep } from "../../../traces/trace/record.ts";
import { isJsonEqual } from "../../../traces/schema/parse-json.ts";
import type { Execution } from "./lowered.ts";

/** Those whose rules are the library's of 3.4.23, whatever the server above it does. */
export const libraryVariants = [
  "etcd-3.4",
  "etcd-3.4+prevote",
  "etcd-3.4+no-tick-advance",
  "etcd-3.4+prevote+no-tick-advance",
] as const;

export interface Found {
  readonly name: string;
  readonly kind: Trace["kind"];
  readonly execution: Execution;
  readonly rules: Rules;
}

/** One search per variant, scenario and network; each trace of its findings. */
export async function* findings(maxStates: number): AsyncGenerator<Found> {
  for (const scenario of scenarioNames) {
    for (const variant of libraryVariants) {
      for (const regime of [{ delay: "sync" }, { delay: 0 }] as const) {
        const transfers = scenario === "leader-crash" ? { transfers: 1 } : {};
        const question = resolveSetup(variant, { scenario, budgets: transfers, regime });
        const traces: Trace[] = [];
        const write = (trace: Trace): null => {
          traces.push(trace);
          return null;
        };
        await computeComparisonRow(
          question,
          createSilentContext(resolveLimits({ maxStates })),
          write,
        );
        for (const trace of traces) yield foundIn(trace);
      }
    }
  }
}

/** A trace of the checker, step by step in the model. */
export function foundIn(trace: Trace): Found {
  const machine = createStateMachine(createClusterForTrace(trace));
  const steps: MachineStep[] = [];
  let state = machine.initial;
  for (const [at, { action, hash }] of trace.steps.entries()) {
    const taken = machine.successors(state).filter((next) => isJsonEqual(next.action, action));
    const step = taken.find(({ after }) => machine.hashOf(after) === hash);
    if (step === undefined) throw new Error(`steps[${at}] is none of the model (quorate replay)`);
    steps.push(step);
    state = step.after;
  }
  const name = `${trace.variant} from ${trace.scenario}: ${trace.property} (${trace.kind})`;
  return {
    name,
    kind: trace.kind,
    execution: { name, initial: machine.initial, steps },
    rules: { ...trace.rules, ...clusterSettingsOf(trace.scenarioSettings) },
  };
}
