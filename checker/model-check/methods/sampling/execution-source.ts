/**
 * Begins the executions of a random search, and saves their interesting states for later executions.
 *
 * This works like the corpus of a fuzzer. If a variant misbehaves only after a snapshot, few executions get
 * that far. But once one has, its state is saved, and many others resume from there. Two sorts are saved:
 *
 * - An *unusual state* follows a rare step, such as one that differs from the variant's base (step-watcher.ts).
 * - A *near miss* breaks an auxiliary invariant, but no property yet (auxiliary-invariants.ts).
 *
 * The last part of a search runs *under load*: a leader's window of appends fills, and members apply entries
 * late. That part has its own initial and unusual states, which would otherwise crowd out those of other bugs.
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
const usualLoadShare = 0.15;

export class ExecutionSource {
  readonly random: Random;
  /** Sees and counts every step of every execution. */
  readonly watcher: StepWatcher;
  readonly nearMisses: SavedStates;

  /** One runner for each initial state. This field and the next are replaced when the load begins. */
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
    this.nearMisses = new SavedStates(this.random);
    this.unusualStates = new SavedStates(this.random);
    this.runners = this.#createRunners();
    this.#contractSampler = new ContractSampler(request.steps, failures.undecided);
  }

  /** Begins an execution in a random initial state. */
  beginAnew(): ModelNemesis {
    this.watcher.forgetUnusualSteps();
    const nemesis = new ModelNemesis(this.runners.pick(), this.random, this.observeAndSave);
    nemesis.upgradeSome();
    return nemesis;
  }

  /** Begins an execution in one of the saved states, of which there must be some. */
  resume(saved: SavedStates): ModelNemesis {
    this.watcher.forgetUnusualSteps();
    return saved.pick().fork(this.observeAndSave);
  }

  /** Switches to the part under load if its time has come, and returns whether this call has switched. */
  switchToLoadIfDue(): boolean {
    const { sizes, maxSteps, loadShare = usualLoadShare } = this.request;
    if (this.#isUnderLoad || this.watcher.steps < (1 - loadShare) * maxSteps) return false;
    // Without `sizes`, all executions keep the scenario of the request, to which no load is added.
    if (sizes === undefined) return false;
    // After a violation, the remaining steps look for a better example, and need the saved states for that.
    if (this.failures.hasViolation) return false;

    this.#isUnderLoad = true;
    this.runners = this.#createRunners();
    this.unusualStates = new SavedStates(this.random);
    return true;
  }

  /** Must follow each action of every execution, so that the watcher's notes cover only one action. */
  readonly observe: Observer = (nemesis) => {
    this.watcher.endAction();
    this.#contractSampler.checkIfDue(nemesis, this.watcher.steps, this.unusualStates.size);
  };

  /** Like {@link observe}, but first saves the state if the action was interesting. */
  readonly observeAndSave: Observer = (nemesis) => {
    if (nemesis.execution.violated === null) {
      const { difference, rarity, isRisky } = this.watcher;
      if (difference !== null) this.unusualStates.addDifference(nemesis, difference);
      else if (rarity !== null) this.unusualStates.add(nemesis, rarity);
      if (isRisky) this.saveIfNearMiss(nemesis);
    }
    this.observe(nemesis);
  };

  /** Returns what all executions so far have in their statistics, whichever properties they have tested. */
  summarize(): Pick<SearchStatistics, "states" | "sizes" | "panic"> {
    const { steps, panic } = this.watcher;
    return { states: steps, sizes: [...this.#sizes], ...(panic !== null && { panic }) };
  }

  saveIfNearMiss(nemesis: ModelNemesis): void {
    const broken = listBrokenInvariants(nemesis);
    if (broken.length > 0)
      this.nearMisses.add(nemesis, broken.join(), findMostCommitted(nemesis.execution.nodes));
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
