/**
 * Finds states from which a cluster may be unable to recover, for trap-search.ts to examine. It runs
 * random executions with faults, stops the faults in a few of their states, and attempts to recover
 * from each (attempt.ts).
 *
 * For example, an execution leaves a follower waiting for a snapshot that was lost. If the follower has
 * still not caught up at the end of the attempt, that state is a *suspect* for the goal "catchUp".
 *
 * Every step also tests the invariants. After a violation, no further attempt is made.
 */

import { isCaughtUp, transferGoal, type RecoveryGoal } from "#checker/core/properties/recovery.ts";
import { Random, lowChancePercent, evenChancePercent } from "#checker/core/random.ts";
import type { ExecutionSource } from "#checker/model-check/methods/sampling/execution-source.ts";
import type { FailureCollector } from "#checker/model-check/methods/sampling/failure-collector.ts";
import {
  pickOperationCount,
  runRandomOperations,
  type RandomExecution,
} from "#checker/model-check/methods/sampling/nemesis/moves.ts";
import type { ScheduleRunner } from "#checker/model-check/methods/sampling/runner.ts";
import type { ScheduleState } from "#checker/model-check/methods/sampling/schedule.ts";
import { findModule } from "#model/cluster/variants/variant-modules.ts";
import { attemptRecovery } from "./attempt.ts";
import {
  collideTimeouts,
  compactFollowers,
  startCompetingCampaigns,
  crashMinority,
  disturbIdleCluster,
  endOutage,
} from "./disturbances.ts";
import type { LeaderWatch } from "./leader-watch.ts";
import { minStableElectionTick } from "./livelocks.ts";
import { RandomRun } from "./random-run.ts";
import { RarityFilter, resendsCommittedEntries } from "./rare-states.ts";
import { isReadyForTransfer, type Suspect } from "./suspects.ts";

const maxOperationsAfterResuming = 3;

export class SuspectFinder {
  /** The random numbers for the attempts. The executions with faults use those of `source`. */
  readonly #random: Random;
  readonly #rarity = new RarityFilter();
  readonly #suspects: Suspect[] = [];

  /**
   * @param failures - Collects the violations of invariants.
   * @param leaderWatch - Tests whether a recovered cluster keeps its leader. Null if that property is
   *   not checked.
   */
  constructor(
    private readonly source: ExecutionSource,
    private readonly failures: FailureCollector,
    private readonly leaderWatch: LeaderWatch | null,
  ) {
    this.#random = new Random(source.request.seed);
  }

  /** Runs one more execution and the attempts from its states. Returns their suspects. */
  async examineExecution(): Promise<Suspect[]> {
    const { runner, states } = this.#runWithFaults();
    this.#collectViolation({ runner, execution: states.at(-1)! });

    const runs = states.map((state) => new RandomRun(runner, this.#random, state));
    for (const run of runs) {
      run.resumeApplying();
      crashMinority(run);
    }
    const rarest = this.#rarity.takeRarest(runs);
    for (const run of rarest) await this.#tryRecovery(run);
    this.#tryCompaction(runner, states);

    // The attempts above have advanced these runs, so most of them are healthy clusters by now.
    this.#tryTransfer(rarest);
    if (this.#mayFallSilent()) for (const run of rarest) this.#tryWakingUp(run);
    return this.#suspects.splice(0);
  }

  #runWithFaults(): RandomExecution {
    const { source } = this;
    source.switchToLoadIfDue();

    const { random, unusualStates } = source;
    const resumes = unusualStates.size > 0 && random.chance(evenChancePercent);
    const nemesis = resumes ? source.resume(unusualStates) : source.beginExecution();
    const first = nemesis.execution;
    const operationCount = resumes
      ? random.drawInteger(maxOperationsAfterResuming + 1)
      : pickOperationCount(random);
    return {
      runner: nemesis.runner,
      states: [first, ...runRandomOperations(nemesis, operationCount)],
    };
  }

  /** Attempts to recover. If that succeeds, it sometimes injects another fault and attempts again. */
  async #tryRecovery(run: RandomRun): Promise<void> {
    if (this.failures.hasViolation) return;
    collideTimeouts(run);
    let missedGoal = attemptRecovery(run);
    const violatingRun = await this.leaderWatch?.watch(run);

    if (missedGoal === null && this.#random.chance(lowChancePercent)) {
      endOutage(run);
      missedGoal = attemptRecovery(run);
    }
    // With a very short timeout, the next election would soon erase the effects of the competing
    // campaigns.
    const keepsLeaders = run.runner.rules.electionTick >= minStableElectionTick;
    if (missedGoal === null && keepsLeaders && this.#random.chance(lowChancePercent)) {
      startCompetingCampaigns(run);
      missedGoal = attemptRecovery(run);
    }

    this.#collectViolation(violatingRun ?? run);
    if (missedGoal !== null) this.#suspects.push({ run, goal: missedGoal });
  }

  /**
   * Lets a follower compact entries that its leader will resend. `RarityFilter` would not select this
   * rare case.
   */
  #tryCompaction(runner: ScheduleRunner, states: readonly ScheduleState[]): void {
    const state = states.findLast(resendsCommittedEntries);
    if (state === undefined || this.failures.hasViolation) return;
    const run = new RandomRun(runner, this.#createSeparateRandom(), state);
    run.resumeApplying();
    compactFollowers(run);
    this.#attempt(run);
  }

  /** Asks one cluster that has recovered to transfer its leadership. */
  #tryTransfer(recovered: readonly RandomRun[]): void {
    const healthy = recovered.find(isReadyForTransfer);
    if (healthy === undefined || this.failures.hasViolation) return;
    const { runner, execution, down } = healthy;
    const run = new RandomRun(runner, this.#createSeparateRandom(), execution, down);
    this.#attempt(run, [transferGoal]);
  }

  /**
   * Tests whether the variant may stop its heartbeats when idle. etcd never does, but a module with
   * custom messages or inputs might.
   */
  #mayFallSilent(): boolean {
    const module = findModule(this.source.request.setup.variant.rules);
    return module?.messages !== undefined || module?.inputs !== undefined;
  }

  /** Lets a recovered cluster become idle, and tests whether it wakes up after a restart or an input. */
  #tryWakingUp(recovered: RandomRun): void {
    const { runner, execution, down } = recovered;
    if (this.failures.hasViolation || !isCaughtUp(recovered.listMembers(), runner.quorum)) return;
    const run = new RandomRun(runner, this.#random, execution, down);
    disturbIdleCluster(run);
    if (this.#random.chance(lowChancePercent)) crashMinority(run);
    this.#attempt(run);
  }

  /**
   * Returns a separate generator, so that an extra attempt does not change the random numbers of the
   * main ones.
   */
  #createSeparateRandom(): Random {
    return new Random(this.source.watcher.steps);
  }

  /** Makes one attempt, and records a violated invariant or a missed goal. */
  #attempt(run: RandomRun, goals?: RecoveryGoal[]): void {
    const missedGoal = attemptRecovery(run, goals);
    this.#collectViolation(run);
    if (missedGoal !== null) this.#suspects.push({ run, goal: missedGoal });
  }

  #collectViolation(run: Pick<RandomRun, "runner" | "execution">): void {
    this.failures.addIfViolated(run, this.source.watcher.steps);
  }
}
