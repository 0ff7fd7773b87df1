/**
 * Collects what a random search finds, decides how long it goes on, and records its best counterexample.
 *
 * The first violation is seldom the best one to show. A member that forgets its vote first breaks an
 * internal rule, "one vote per term". The reader would rather see the *visible harm* that follows, which is
 * two leaders in one term. So the search goes on for a while, and no longer stops at that rule.
 */

import { attempt, remove, sortBy } from "es-toolkit";

import type { Limits } from "#checker/core/explore/limits.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import { rankBySeverity, clientVisibleInvariants } from "#checker/core/properties/properties.ts";
import {
  VariantModuleContractError,
  type VariantSteps,
} from "#checker/core/variant-steps/step-call.ts";
import type { ConcreteTimeoutStepFunction } from "#model/raft/inputs.ts";
import type { Trace } from "#traces/format/documents.ts";
import { ScheduleRunner } from "./runner.ts";
import type { FailingExecution } from "./shrinking/candidate.ts";
import { shrinkFailure } from "./shrinking/shrink.ts";
import type { SamplingOptions } from "./starts.ts";
import { recordCounterexamples } from "./trace.ts";

export interface FailureRequest extends SamplingOptions {
  readonly properties: readonly ClusterInvariant[];
  /** The size of the search if it finds nothing, in calls of the step function. */
  readonly maxSteps: number;
}

interface Violation extends FailingExecution {
  readonly invariant: ClusterInvariant;
}

export interface RecordedViolation {
  /** The invariants that the shrunk execution violates in its trace. */
  readonly counterexamples: Map<ClusterInvariant, Trace>;
  /** A user's invariant that it violates only as the search sees its states (see user-invariants.ts). */
  readonly unconfirmed: ClusterInvariant | null;
}

/**
 * The steps that follow the first violation, in order to find one with visible harm, or the first breach of
 * a module's contract, in order to find a violation.
 */
const stepsAfterFailure = 60_000;

/** The steps that follow visible harm, in order to find a smaller example to shrink. */
const stepsAfterHarm = 10_000;

export class FailureCollector {
  readonly #undecided: ClusterInvariant[];
  readonly #violations: Violation[] = [];
  #firstContractError: VariantModuleContractError | null = null;
  /** The number of steps at which the search ends. */
  #stepLimit: number;

  constructor(readonly request: FailureRequest) {
    this.#undecided = [...request.properties];
    this.#stepLimit = request.maxSteps;
  }

  /** The invariants that still end an execution. All runners share this list, and so see it get shorter. */
  get undecided(): readonly ClusterInvariant[] {
    return this.#undecided;
  }

  get hasViolation(): boolean {
    return this.#violations.length > 0;
  }

  needsMoreSteps(stepsSoFar: number): boolean {
    return stepsSoFar < this.#stepLimit && this.#undecided.length > 0;
  }

  /** Keeps an execution if it has violated an invariant. */
  addIfViolated({ runner, execution }: Omit<FailingExecution, "down">, stepsSoFar: number): void {
    const invariant = execution.violated;
    if (invariant === null) return;

    // A suite divides its search into short parts. The check ends with this one, so it may run over.
    const isPartOfSuite = this.request.sizes !== undefined;
    if (isPartOfSuite && !this.hasViolation) this.#stepLimit = Infinity;
    this.#violations.push({ runner, execution, invariant, down: [] });

    if (clientVisibleInvariants.includes(invariant)) {
      this.#endBy(stepsSoFar + stepsAfterHarm);
    } else {
      this.#endBy(stepsSoFar + stepsAfterFailure);
      remove(this.#undecided, (property) => property === invariant);
    }
  }

  /** Notes that a module has broken its contract. A violation says more, so the search goes on. */
  addFailure(error: VariantModuleContractError, stepsSoFar: number): void {
    this.#firstContractError ??= error;
    this.#endBy(stepsSoFar + stepsAfterFailure);
  }

  throwIfContractBroken(): void {
    if (this.#firstContractError !== null) throw this.#firstContractError;
  }

  #endBy(steps: number): void {
    this.#stepLimit = Math.min(this.#stepLimit, steps);
  }

  /**
   * Shrinks and records the smallest of the most harmful violations, if there is any.
   *
   * @throws VariantModuleContractError if every violation has a step that breaks the module's contract.
   */
  async recordBest(steps: VariantSteps, limits: Limits): Promise<RecordedViolation> {
    if (!this.hasViolation) return { counterexamples: new Map(), unconfirmed: null };

    const ranked = sortBy(this.#violations, [
      ({ invariant }) => rankBySeverity(invariant),
      // Whoever has written a change would rather see its own bug than one that it has inherited.
      (violation) => Number(occursInBase(violation, steps)),
      ({ execution }) => execution.nodes.length ** 2 * execution.length,
    ]);
    try {
      return await this.#record(ranked[0]!, steps.unchecked, steps, limits);
    } catch (error) {
      if (!(error instanceof VariantModuleContractError)) throw error;
      // Only the trace checks the contract. One bad example must not hide the violations that keep it.
      const valid = ranked.find((violation) => keepsContract(violation, steps));
      if (valid === undefined) throw error;
      return await this.#record(valid, steps.checked, steps, limits);
    }
  }

  /** @param shrinkingStep - The step function with which to try the shorter schedules. */
  async #record(
    found: Violation,
    shrinkingStep: ConcreteTimeoutStepFunction,
    steps: VariantSteps,
    limits: Limits,
  ): Promise<RecordedViolation> {
    const { properties } = this.request;
    // Shrinking must not trade the violation for a less harmful one.
    const asHarmful = properties.filter(
      (each) => rankBySeverity(each) <= rankBySeverity(found.invariant),
    );
    const runner = new ScheduleRunner(found.runner.start, shrinkingStep, asHarmful);
    const stillFails = ({ execution }: FailingExecution): boolean => execution.violated !== null;
    const shrunk = await shrinkFailure({ ...found, runner }, this.request, stillFails, limits);

    const counterexamples = recordCounterexamples(shrunk, properties, steps);
    const violated = shrunk.execution.violated!;
    if (counterexamples.has(violated)) return { counterexamples, unconfirmed: null };
    if (violated.kind === "user") return { counterexamples, unconfirmed: violated };
    throw new Error(`the model cannot repeat a violation of ${violated.name}`);
  }
}

const occursInBase = (
  { runner, execution, invariant }: Violation,
  { base }: VariantSteps,
): boolean =>
  base !== null &&
  new ScheduleRunner(runner.start, base, [invariant]).run(execution.schedule).violated !== null;

function keepsContract(
  { runner, execution }: FailingExecution,
  { checked }: VariantSteps,
): boolean {
  const [contractError] = attempt(() =>
    new ScheduleRunner(runner.start, checked, []).run(execution.schedule),
  );
  return contractError === null;
}
