/**
 * Checks a module's contract on some of the random executions.
 *
 * The checks catch a module that, for example, returns a misspelled role. They cost more than the step
 * itself, so the search runs without them, and now and then replays an execution with the checks on.
 */

import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import { getCurrentCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import type { ModelNemesis } from "./nemesis/nemesis.ts";
import { ScheduleRunner } from "./runner.ts";

/** The most steps between two checks. */
const maxUncheckedSteps = 30_000;

export class ContractSampler {
  /**
   * The search's counters at the last check. `statements` says which of the module's statements had
   * run.
   */
  #last = { steps: 0, savedKinds: 0, statements: 0n };

  constructor(
    readonly variantSteps: VariantSteps,
    readonly properties: readonly ClusterInvariant[],
  ) {}

  /**
   * Replays an execution with the checks on, if it has just reached new code or a new kind of step, or
   * if the last check was long ago.
   *
   * @param steps - The number of steps that the search has taken.
   * @param savedKinds - The number of kinds of unusual step that it has seen.
   * @throws VariantModuleContractError if a step breaks the contract.
   */
  checkIfDue({ runner, execution }: ModelNemesis, steps: number, savedKinds: number): void {
    const { checked, unchecked } = this.variantSteps;
    if (checked === unchecked) return;

    const last = this.#last;
    const statements = getCurrentCoverage()?.statements ?? 0n;
    const isNew = savedKinds !== last.savedKinds || statements !== last.statements;
    if (!isNew && steps <= last.steps + maxUncheckedSteps) return;

    this.#last = { steps, savedKinds, statements };
    new ScheduleRunner(runner.start, checked, this.properties).run(execution.schedule);
  }
}
