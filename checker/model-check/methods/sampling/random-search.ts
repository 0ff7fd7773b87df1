/**
 * Searches random executions for violations of invariants. It assumes nothing about the step function,
 * so it finds bugs that a proof's assumptions exclude. It can never show that an invariant holds.
 *
 * Take a variant whose follower acknowledges entries that it lacks, but only after a snapshot. That
 * step is rare, and it loses data only if a commit and a certain election follow. Independent
 * executions would seldom have all three. So the search has these parts:
 * - execution-source.ts saves the state after the rare step, so that many executions can resume there.
 * - guided-execution.ts continues such a state at random, and tries the dangerous election after each
 *   operation.
 * - failure-collector.ts decides when enough violations are found, and shrinks the best one to a trace.
 *
 * If a variant relies on clocks, most steps go to a special search for stale reads from leases instead
 * (leases/).
 */

import type { Limits, StopReason } from "#checker/core/explore/limits.ts";
import { VariantModuleContractError } from "#checker/core/variant-steps/step-call.ts";
import { HelperCallError } from "#checker/model-check/modules/step/helper-calls.ts";
import { ExecutionSource, type RandomSearchRequest } from "./execution-source.ts";
import { FailureCollector, type RecordedViolation } from "./failure-collector.ts";
import { runGuidedExecution } from "./guided-execution.ts";
import { LeaseSearch } from "./leases/lease-search.ts";
import type { ModelNemesis } from "./nemesis/nemesis.ts";

/**
 * If the variant relies on clocks, this fraction of the steps attacks its leases. The rest tests reads
 * that need messages.
 */
const leaseShare = 0.75;

interface RandomSearchResult extends RecordedViolation {
  /** The limit that has stopped the search early, if any. */
  readonly stopReason: StopReason | null;
}

export class RandomSearch {
  readonly source: ExecutionSource;

  readonly #failures: FailureCollector;
  #leaseSearch: LeaseSearch;
  /** The part of `steps` that the search for stale leases has taken. */
  #leaseSteps = 0;

  constructor(
    private readonly request: RandomSearchRequest,
    private readonly limits: Limits,
  ) {
    this.#failures = new FailureCollector(request);
    this.source = new ExecutionSource(request, this.#failures);
    this.#leaseSearch = new LeaseSearch(this.source);
  }

  /** The number of calls of the step function so far. */
  get steps(): number {
    return this.source.watcher.steps;
  }

  /**
   * Runs the whole search, and returns the best counterexample that it has found.
   *
   * @throws VariantModuleContractError if a module breaks its contract, and no invariant is violated.
   */
  async run(): Promise<RandomSearchResult> {
    const failures = this.#failures;
    let stopReason: StopReason | null = null;
    while (failures.needsMoreSteps(this.steps)) {
      stopReason = await this.limits.poll(this.steps);
      if (stopReason !== null) break;
      this.#runAndCollectFailure();
    }

    if (!failures.hasViolation) failures.throwIfContractBroken();
    const recorded = await failures.recordBest(this.request.steps, this.limits);
    return { ...recorded, stopReason };
  }

  /** Runs one more execution, up to its first violation if it has one. */
  runExecution(): ModelNemesis {
    // The last part of a search runs under load, from new initial states. The lease search must then
    // start afresh too.
    if (this.source.switchToLoadIfDue()) this.#leaseSearch = new LeaseSearch(this.source);

    const isLeasesTurn = this.request.isTimed && this.#leaseSteps <= leaseShare * this.steps;
    return isLeasesTurn ? this.#runLeaseExecution() : runGuidedExecution(this.source);
  }

  #runAndCollectFailure(): void {
    try {
      const nemesis = this.runExecution();
      this.#failures.addIfViolated(nemesis, this.steps);
    } catch (error) {
      if (!(error instanceof VariantModuleContractError)) throw error;
      // Calling a helper with wrong arguments is a plain programming error in the module, so report it
      // at once.
      if (error.cause instanceof HelperCallError) throw error;
      // Postpone any other contract error, because a violation would tell the author more.
      this.#failures.addFailure(error, this.steps);
    }
  }

  #runLeaseExecution(): ModelNemesis {
    const stepsBefore = this.steps;
    const nemesis = this.#leaseSearch.runExecution();
    // An execution without any step must count too, or the rest of the search would never get its turn.
    this.#leaseSteps += Math.max(1, this.steps - stepsBefore);
    return nemesis;
  }
}
