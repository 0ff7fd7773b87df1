/**
 * Searches for a *trap*: a state from which the cluster can never recover, even if all faults stop. For
 * example, a module pauses a follower until it replies to an append, and that append is lost.
 *
 * Deciding whether one state is a trap takes an exhaustive search, so most of the work is in choosing
 * the states:
 * 1. Run a random execution with faults, and pick its rarest states.
 * 2. Inject a few more faults into each, and make a random attempt to recover (suspect-finder.ts).
 * 3. If an attempt fails, its state is a *suspect*. Search it exhaustively for a recovery path (core's
 *    trap.ts). Only that proves a trap, because a cluster without PreVote may take hundreds of timeouts
 *    and still recover.
 * 4. If that search is too large, make a much longer attempt. If that fails too, the check cannot pass,
 *    and the user gets the trace that leads to the suspect.
 *
 * Along the way, every step tests the invariants. If the check asks for a stable leader, we also watch
 * whether the recovered clusters keep theirs (leader-watch.ts).
 */

import { sortBy, union } from "es-toolkit";

import type { Limits, StopReason } from "#checker/core/explore/limits.ts";
import { claimViolation, leaveUndecided, type Finding } from "#checker/core/findings/finding.ts";
import {
  ofKind,
  selectProperties,
  type Method,
  type MethodOutcome,
  type Problem,
} from "#checker/core/findings/method.ts";
import type { ClusterInvariant } from "#checker/core/properties/invariants.ts";
import {
  eventuallyStableLeader,
  type ProgressProperty,
} from "#checker/core/properties/progress-properties.ts";
import { eventuallyRecovers, type RecoveryProperty } from "#checker/core/properties/recovery.ts";
import { searchWithFastSteps, type VariantSteps } from "#checker/core/variant-steps/step-call.ts";
import { ExecutionSource } from "#checker/model-check/methods/sampling/execution-source.ts";
import {
  FailureCollector,
  type RecordedViolation,
} from "#checker/model-check/methods/sampling/failure-collector.ts";
import {
  explainIncompleteRandomSearch,
  listRandomSearchFindings,
} from "#checker/model-check/methods/sampling/safety-sample.ts";
import type { SampleScope } from "#checker/model-check/methods/scopes.ts";
import { loadVariantSteps } from "#checker/model-check/modules/loading/load.ts";
import { LeaderWatch } from "./leader-watch.ts";
import { SuspectFinder } from "./suspect-finder.ts";
import {
  estimateStates,
  prolongAttempt,
  recordUnlikelyRecovery,
  recordSuspicion,
  searchRecoveryPath,
  shrinkAndRecord,
  type Suspect,
} from "./suspects.ts";

/** The work is done in batches, so that the smallest suspects of each can be searched first. */
const batches = 6;

// These are for an effort of 1. The cost of a search is in the units of `searchWayOut`.
const stepsPerBatch = 50_000;
const searchCostPerBatch = 10_000;
export const defaultRecoverySteps = batches * stepsPerBatch;

type SampledProperty = RecoveryProperty | ProgressProperty | ClusterInvariant;

export const trapSearch: Method<SampledProperty, SampleScope> = {
  name: "trap-search",
  kind: "sample",
  accepts: ofKind("recovery", "progress", "safety", "reads", "user"),

  run: (problem, limits) =>
    searchWithFastSteps(loadVariantSteps(problem.setup.variant), (steps) =>
      new TrapSearch(problem, steps, limits).run(),
    ),
};

class TrapSearch {
  readonly #source: ExecutionSource;
  /** The violations of invariants. */
  readonly #failures: FailureCollector;
  readonly #leaderWatch: LeaderWatch | null;
  readonly #finder: SuspectFinder;

  /** All suspects so far. */
  readonly #suspects: Suspect[] = [];
  /** The suspects for which no recovery path is known. */
  readonly #undecided = new Set<Suspect>();
  /**
   * The remaining budget for exhaustive searches. A large search can make it negative, so that later
   * batches get less.
   */
  #searchCredit = 0;

  /** The finding about recovery, or null while there is nothing to report. */
  #recovery: Finding | null = null;
  #stopReason: StopReason | null = null;

  constructor(
    private readonly problem: Problem<SampledProperty, SampleScope>,
    private readonly variantSteps: VariantSteps,
    private readonly limits: Limits,
  ) {
    const { setup, scope, properties } = problem;
    // Checking a module's contract is slow, so we skip it here. The steps of a trace are checked when
    // it is recorded.
    const steps = { ...variantSteps, checked: variantSteps.unchecked };
    // An attempt takes steps in proportion to the timeout, so half of the attempts get the shortest timeout.
    const shortest = Math.min(...scope.electionTicks);
    const electionTicks = scope.electionTicks.flatMap((ticks) => [ticks, shortest]);
    const invariants = selectProperties(problem, "safety", "reads", "user");
    const maxSteps = defaultRecoverySteps * scope.effort;
    const request = { ...scope, electionTicks, setup, steps, properties: invariants, maxSteps };

    this.#failures = new FailureCollector(request);
    this.#source = new ExecutionSource(request, this.#failures);
    const onlySize = scope.sizes.length === 1 ? scope.sizes[0] : undefined;
    this.#leaderWatch = properties.includes(eventuallyStableLeader)
      ? new LeaderWatch(steps, scope.electionTicks, limits, onlySize)
      : null;
    this.#finder = new SuspectFinder(this.#source, this.#failures, this.#leaderWatch);
  }

  async run(): Promise<MethodOutcome> {
    for (let batch = 1; batch <= batches && !this.#isOver(); batch += 1) {
      const suspects = await this.#collectSuspects(
        batch * stepsPerBatch * this.problem.scope.effort,
      );
      await this.#searchSuspects(suspects);
    }
    const violation = await this.#failures.recordBest(this.variantSteps, this.limits);
    this.#recovery ??= await this.#prolongAttempts();
    return { findings: this.#listFindings(violation), searches: [this.#summarize()] };
  }

  #hasCounterexample(): boolean {
    const hasLivelock = this.#leaderWatch?.finding?.trace !== undefined;
    return this.#failures.hasViolation || this.#recovery?.verdict === "violated" || hasLivelock;
  }

  #isOver(): boolean {
    return this.#hasCounterexample() || this.#stopReason !== null;
  }

  /** Runs executions and attempts until the total number of steps reaches `untilSteps`. */
  async #collectSuspects(untilSteps: number): Promise<Suspect[]> {
    const { watcher } = this.#source;
    const suspects: Suspect[] = [];
    while (watcher.steps < untilSteps && !this.#isOver()) {
      suspects.push(...(await this.#finder.examineExecution()));
      this.#stopReason = await this.limits.poll(watcher.steps);
    }
    // A problem may ask only for invariants, or for a stable leader.
    return this.problem.properties.includes(eventuallyRecovers) ? suspects : [];
  }

  /** Searches suspects exhaustively, the smallest first, until this batch's budget is spent. */
  async #searchSuspects(suspects: readonly Suspect[]): Promise<void> {
    const { setup, scope } = this.problem;
    this.#suspects.push(...suspects);
    for (const suspect of suspects) this.#undecided.add(suspect);
    this.#searchCredit += searchCostPerBatch * scope.effort;

    for (const suspect of sortBy(suspects, [estimateStates])) {
      if (this.#searchCredit <= 0 || this.#hasCounterexample() || this.limits.isReached()) break;
      const { outcome, cost } = searchRecoveryPath(suspect.run, suspect.goal);
      this.#searchCredit -= cost;
      if (outcome === "wayOut") this.#undecided.delete(suspect);
      if (outcome === "trap") {
        const options = { ...scope, setup };
        const trace = await shrinkAndRecord(suspect, options, this.variantSteps, this.limits);
        this.#recovery =
          trace === null
            ? leaveUndecided(eventuallyRecovers, { kind: "unrecordedTrap" })
            : claimViolation(eventuallyRecovers, trace);
      }
    }
    if (!this.#isOver()) this.#stopReason = this.limits.findStopReason();
  }

  /**
   * Gives each suspect a longer random attempt. That includes those for which a search found a recovery
   * path, since the path may have one chance in a million, and the user should hear of so long an
   * outage.
   *
   * @returns The finding for the first suspect that more time does not help, or null if it helps them
   *   all.
   */
  async #prolongAttempts(): Promise<Finding | null> {
    const { setup, scope } = this.problem;
    // In a rolling upgrade, try the suspects without any upgrade first. They show that the old version
    // is to blame.
    const undecided = sortBy([...this.#undecided], [({ run }) => Number(!run.isBeforeUpgrade)]);
    let slowSuspect: Suspect | undefined;
    for (const suspect of union(undecided, this.#suspects)) {
      const isUndecided = this.#undecided.has(suspect);
      if (this.#isOver() || (slowSuspect && !isUndecided)) break;

      const recoveredBy = prolongAttempt(suspect, this.variantSteps, this.limits);
      if (recoveredBy === "none" && isUndecided)
        return recordSuspicion(suspect, { ...scope, setup }, this.variantSteps, this.limits);
      if (recoveredBy === "none" || recoveredBy === "luck") slowSuspect ??= suspect;
      this.#stopReason = await this.limits.poll();
    }
    if (!slowSuspect || this.#isOver()) return null;
    return recordUnlikelyRecovery(slowSuspect, { ...scope, setup }, this.variantSteps, this.limits);
  }

  #listFindings(violation: RecordedViolation): Finding[] {
    const incomplete = explainIncompleteRandomSearch(this.#stopReason, this.#hasCounterexample());
    const found = [this.#recovery, this.#leaderWatch?.finding];
    const progress = selectProperties(this.problem, "recovery", "progress").map(
      (property) =>
        found.find((each) => each?.property === property) ?? leaveUndecided(property, incomplete),
    );
    return [...progress, ...listRandomSearchFindings(this.#source, violation, incomplete)];
  }

  #summarize(): MethodOutcome["searches"][number] {
    const { watcher } = this.#source;
    const differingSteps = watcher.differingSteps + (this.#leaderWatch?.differingSteps ?? 0);
    // Only a variant with a base has steps that can differ from it.
    const comparison = this.variantSteps.base ? { differingSteps } : {};
    return { ...this.#source.summarize(), ...comparison, stopReason: this.#stopReason };
  }
}
