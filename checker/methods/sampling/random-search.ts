/**
 * Searches random executions for violations of the safety invariants. It assumes nothing about the
 * step function, so it finds bugs that a proof's assumptions exclude. It never shows that an
 * invariant holds.
 */

import { stepNodeUnfrozen } from "../../../model/raft/step.ts";
import type { Trace } from "../../../traces/format/documents.ts";
import type { Budget, SearchStopReason } from "../../explore/budget.ts";
import type { ClusterInvariant } from "../../properties/invariants.ts";
import { VariantModuleContractError } from "../../variants/step-call.ts";
import type { ConcreteTimeoutStepFunction } from "../../variants/step-call.ts";
import { generatePlans, runPlan } from "./random.ts";
import type { RandomPlan, SamplingOptions } from "./random.ts";
import { ScheduleRunner } from "./runner.ts";
import { shrinkCounterexample } from "./shrink.ts";
import { recordCounterexample } from "./trace.ts";
import type { Counterexample } from "./trace.ts";

export interface RandomSearchRequest extends SamplingOptions {
  readonly step: ConcreteTimeoutStepFunction;
  readonly properties: readonly ClusterInvariant[];
  readonly maxExecutions: number;
}

export interface RandomSearchOutcome {
  readonly counterexamples: ReadonlyMap<ClusterInvariant, Trace>;
  readonly executions: number;
  /** The number of states that the executions passed through, including repeated ones. */
  readonly states: number;
  readonly stopReason: SearchStopReason | null;
}

/**
 * The number of executions that follow the first violation, in order to find violations of other
 * invariants, or the first breach of a module's contract, in order to find a violation.
 */
const executionsAfterFailure = 100;

/**
 * Runs random executions, and returns a short trace for each invariant that one of them violates.
 *
 * @throws VariantModuleContractError if a module breaks its contract, and no invariant is violated.
 */
export async function searchRandomSchedules(
  request: RandomSearchRequest,
  budget: Budget,
): Promise<RandomSearchOutcome> {
  const { setup, step } = request;
  const counterexamples = new Map<ClusterInvariant, Trace>();
  let { maxExecutions } = request;
  let [executions, states] = [0, 0];
  let stopReason: SearchStopReason | null = null;
  let contractError: VariantModuleContractError | undefined;

  /** Tests whether a wide counterexample shows a bug that the module's base variant has too. */
  const isInherited = ({ start, schedule, property }: Counterexample): boolean =>
    request.sizes !== undefined &&
    new ScheduleRunner(start, stepNodeUnfrozen, [property]).run(schedule).violated !== null;

  /** Runs a plan, and runs it again without each invariant that it violates. */
  async function examine(plan: RandomPlan, properties: readonly ClusterInvariant[]): Promise<void> {
    const { start } = plan;
    const { schedule, violated } = runPlan(new ScheduleRunner(start, step, properties), plan);
    states += schedule.length;
    if (violated === null) return;
    const found = { start, schedule, property: violated };
    const shrunk = isInherited(found)
      ? null
      : await shrinkCounterexample(found, setup, step, budget);
    if (shrunk !== null && !isInherited(shrunk)) {
      const trace = recordCounterexample(shrunk, step);
      if (trace === null)
        throw new Error(`the model cannot repeat a violation of ${violated.name}`);
      counterexamples.set(violated, trace);
    }
    const others = properties.filter((property) => property !== violated);
    if ((await budget.poll()) === null) await examine(plan, others);
  }

  for (const plan of await generatePlans(request)) {
    const undecided = request.properties.filter((property) => !counterexamples.has(property));
    if (executions >= maxExecutions || undecided.length === 0) break;
    stopReason = await budget.poll(states);
    if (stopReason !== null) break;
    executions += 1;
    try {
      await examine(plan, undecided);
    } catch (error) {
      if (!(error instanceof VariantModuleContractError)) throw error;
      contractError ??= error;
    }
    if (counterexamples.size > 0 || contractError !== undefined)
      maxExecutions = Math.min(maxExecutions, executions + executionsAfterFailure);
    // Wide executions are slow to shrink, and one of them is enough to show the bug.
    if (counterexamples.size > 0 && request.sizes !== undefined) break;
  }
  if (contractError !== undefined && counterexamples.size === 0) throw contractError;
  return { counterexamples, executions, states, stopReason };
}
