/**
 * Starts the executions of a random search, and saves their interesting states for later executions to
 * resume.
 *
 * This works like the corpus of a fuzzer. If a variant misbehaves only after a snapshot, few executions
 * get that far. But once one has, its state is saved, and many others continue from there. We save two
 * kinds of state:
 * - An *unusual state* follows a rare step, such as one in which the variant differs from its base
 *   (step-watcher.ts).
 * - A *risky state* breaks an auxiliary invariant, but no property yet (auxiliary-invariants.ts).
 *
 * The last part of a search runs *under load*: a leader's window of unacknowledged appends fills up,
 * and members apply entries late. That part has separate initial and unusual states, which would
 * otherwise crowd out those that other bugs need.
 */

import type { SearchStatistics } from "#checker/core/findings/search-statistics.ts";
import type { VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import { Random } from "#checker/core/random.ts";
import { listBrokenInvariants } from "./auxiliary-invariants.ts";
import { ContractSampler } from "./contract-sampler.ts";
import type { FailureCollector, FailureRequest } from "./failure-collector.ts";
import { findMostCommitted } from "./log-agreement.ts";
import { ModelNemesis, type Observer } from "./nemesis/nemesis.ts";
import { RunnerPool } from "./runner-pool.ts";
import { ScheduleRunner } from "./runner.ts";
import { SavedStates } from "./saved-states.ts";
import { drawStart } from "./starts.ts";
import { StepWatcher } from "./step-watcher.ts";

export interface RandomSearchRequest extends FailureRequest {
  readonly steps: VariantSteps;
}

/** The fraction of the steps that run under load, unless the request says otherwise. */
const defaultLoadShare = 0.15;

export class ExecutionSource {
  readonly random: Random;
  /** Sees and counts every step of every execution. */
  readonly watcher: StepWatcher;
  readonly riskyStates: SavedStates;

  /**
   * One runner for each initial state. This field and `unusualStates` are replaced when the load
   * begins.
   */
  runners: RunnerPool;
  unusualStates: SavedStates;

  readonly #sizes = new Set<number>();
  readonly #contractSampler: ContractSampler;
  #isUnderLoad = false;

  /** @param failures - Says which invariants the executions must still test. */
  constructor(
    readonly request: RandomSearchRequest,
    private readonly failures: FailureCollector,
  ) {
    this.random = new Random(request.seed);
    this.watcher = new StepWatcher(request.steps);
    this.riskyStates = new SavedStates(this.random);
    this.unusualStates = new SavedStates(this.random);
    this.runners = this.#createRunners();
    this.#contractSampler = new ContractSampler(request.steps, failures.undecided);
  }

  /** Begins an execution in a random initial state. */
  beginExecution(): ModelNemesis {
    this.watcher.forgetUnusualSteps();
    const nemesis = new ModelNemesis(this.runners.pick(), this.random, this.observeAndSave);
    nemesis.upgradeSome();
    return nemesis;
  }

  /** Begins an execution in one of the states in `saved`, which must not be empty. */
  resume(saved: SavedStates): ModelNemesis {
    this.watcher.forgetUnusualSteps();
    return saved.pick().fork(this.observeAndSave);
  }

  /** Switches to the part under load if its time has come, and returns whether this call has switched. */
  switchToLoadIfDue(): boolean {
    const { sizes, maxSteps, loadShare = defaultLoadShare } = this.request;
    if (this.#isUnderLoad || this.watcher.steps < (1 - loadShare) * maxSteps) return false;
    // Without `sizes`, all executions must keep to the requested scenario, so we cannot add load.
    if (sizes === undefined) return false;
    // After a violation, the remaining steps look for a better example, and need the saved states for that.
    if (this.failures.hasViolation) return false;

    this.#isUnderLoad = true;
    this.runners = this.#createRunners();
    this.unusualStates = new SavedStates(this.random);
    return true;
  }

  /**
   * Call this after every action of every execution, so that the watcher's observations cover only one
   * action.
   */
  readonly observe: Observer = (nemesis) => {
    this.watcher.endAction();
    this.#contractSampler.checkIfDue(nemesis, this.watcher.steps, this.unusualStates.size);
  };

  /** Like {@link observe}, but first saves the state if the action was interesting. */
  readonly observeAndSave: Observer = (nemesis) => {
    if (nemesis.execution.violated === null) {
      const { difference, rarity, mayBreakAuxiliaryInvariant } = this.watcher;
      if (difference !== null) this.unusualStates.addDifference(nemesis, difference);
      else if (rarity !== null) this.unusualStates.add(nemesis, rarity);
      if (mayBreakAuxiliaryInvariant) this.saveIfRisky(nemesis);
    }
    this.observe(nemesis);
  };

  /** Returns the statistics of all executions so far. */
  summarize(): Pick<SearchStatistics, "states" | "sizes" | "panic"> {
    const { steps, panic } = this.watcher;
    return { states: steps, sizes: [...this.#sizes], ...(panic !== null && { panic }) };
  }

  /** Saves the current state if it breaks an auxiliary invariant. */
  saveIfRisky(nemesis: ModelNemesis): void {
    const broken = listBrokenInvariants(nemesis);
    if (broken.length > 0)
      this.riskyStates.add(nemesis, broken.join(), findMostCommitted(nemesis.execution.nodes));
  }

  #createRunners(): RunnerPool {
    return new RunnerPool(
      () => drawStart(this.request, this.random, this.#isUnderLoad),
      (start) => {
        this.#sizes.add(start.setup.scenario.members);
        return new ScheduleRunner(start, this.watcher.step, this.failures.undecided);
      },
      this.random,
    );
  }
}
