/**
 * Collects the violations that a random search finds, decides when it ends, and records the best
 * counterexample.
 *
 * The first violation is seldom the best one to show. A member that forgets its vote first violates an
 * internal invariant, "one vote per term". The user would rather see the consequence, which is two
 * leaders in one term. So the search goes on for a while, and no longer stops at the internal
 * invariant.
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
  /** The step budget if nothing is found, in calls of the step function. */
  readonly maxSteps: number;
}

interface Violation extends FailingExecution {
  readonly invariant: ClusterInvariant;
}

export interface RecordedViolation {
  /** A trace for each invariant that the shrunk execution violates. */
  readonly counterexamples: Map<ClusterInvariant, Trace>;
  /**
   * A user's invariant that the search saw violated, but its trace did not confirm (see
   * user-invariants.ts).
   */
  readonly unconfirmed: ClusterInvariant | null;
}

/**
 * How many more steps to take after an internal invariant fails, in the hope of a violation that
 * clients can see. A module that breaks its contract gets as many, in the hope of any violation.
 */
const stepsAfterFailure = 60_000;

/** How many more steps to take after a violation that clients can see, in the hope of a smaller example. */
const stepsAfterVisibleViolation = 10_000;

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

  /**
   * The invariants that still end an execution. All runners share this array, so removing one affects
   * them all.
   */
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

    // The default checks split their random search into short parts. A violation makes this part the
    // last, so it may exceed its budget to find a better example.
    const isPartOfSuite = this.request.sizes !== undefined;
    if (isPartOfSuite && !this.hasViolation) this.#stepLimit = Infinity;
    this.#violations.push({ runner, execution, invariant, down: [] });

    if (clientVisibleInvariants.includes(invariant)) {
      this.#endBy(stepsSoFar + stepsAfterVisibleViolation);
    } else {
      this.#endBy(stepsSoFar + stepsAfterFailure);
      remove(this.#undecided, (property) => property === invariant);
    }
  }

  /**
   * Notes that a module has broken its contract. A violation would tell its author more, so the search
   * goes on.
   */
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
   * Shrinks and records the smallest of the most severe violations, if there is any.
   *
   * @throws VariantModuleContractError if every violation has a step that breaks the module's contract.
   */
  async recordBest(steps: VariantSteps, limits: Limits): Promise<RecordedViolation> {
    if (!this.hasViolation) return { counterexamples: new Map(), unconfirmed: null };

    const ranked = sortBy(this.#violations, [
      ({ invariant }) => rankBySeverity(invariant),
      // Prefer a bug of the user's own change to one that the base variant has too.
      (violation) => Number(occursInBase(violation, steps)),
      ({ execution }) => execution.nodes.length ** 2 * execution.length,
    ]);
    try {
      return await this.#record(ranked[0]!, steps.unchecked, steps, limits);
    } catch (error) {
      if (!(error instanceof VariantModuleContractError)) throw error;
      // The contract is checked only while recording. If this execution breaks it, use the next best
      // that does not.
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
    // Shrinking must not replace the violation with a less severe one.
    const atLeastAsSevere = properties.filter(
      (each) => rankBySeverity(each) <= rankBySeverity(found.invariant),
    );
    const runner = new ScheduleRunner(found.runner.start, shrinkingStep, atLeastAsSevere);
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
