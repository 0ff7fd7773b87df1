/**
 * Tests a module's contract on a sample of the random executions.
 *
 * The checks of the contract catch a module that, for example, returns a misspelled role. They cost more than
 * the step itself, so the search runs without them, and repeats an execution with them now and then.
 */

import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import { getCurrentCoverage } from "#checker/model-check/modules/coverage/coverage.ts";
import type { ModelNemesis } from "./nemesis/nemesis.ts";
import { ScheduleRunner } from "./runner.ts";

/** The most steps between two checks. */
const maxUncheckedSteps = 30_000;

export class ContractSampler {
  /** How far the search had got at the last check. */
  #last = { steps: 0, savedKinds: 0, statements: 0n };

  constructor(
    readonly variantSteps: VariantSteps,
    readonly properties: readonly ClusterInvariant[],
  ) {}

  /**
   * Repeats an execution if it has just done something new, or if the last check was long ago.
   *
   * @param steps - The number of steps that the search has taken.
   * @param savedKinds - The number of kinds of unusual step that it has met.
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
