/**
 * Runs the main loop of `quorate test`: it starts runs until its steps or its time are used up.
 *
 * Many runs are in progress at once, each in its own cluster slot of an adapter process, so that we
 * can send their commands in batches. run-planner.ts decides what each run does.
 *
 * When a run fails in a new way, we stop starting runs and let the others end. The failure is then
 * reproduced and shrunk (failure-list.ts), and the search continues. So one search can report
 * several bugs, and a common failure does not hide a rare one.
 */

import { range } from "es-toolkit";

import {
  maySendAhead,
  livenessTimeouts,
  type InvestigationOptions,
} from "#checker/real-code/failures/investigate.ts";
import {
  AdapterPool,
  maxClusterSlots,
  type AdapterOptions,
  type ClusterSlot,
} from "#checker/real-code/protocol/pool.ts";
import { ExitAfterPanic } from "#checker/real-code/protocol/process.ts";
import { maxMembers, type Hello } from "#checker/real-code/protocol/schema.ts";
import type { PropertyName } from "#checker/real-code/run/properties.ts";
import { replaySchedule } from "#checker/real-code/run/replay.ts";
import { Run, type RunOptions } from "#checker/real-code/run/run.ts";
import type { Setup } from "#checker/real-code/run/schedule.ts";
import type {
  InjectionCoverage,
  UnreachedStep,
} from "#checker/real-code/injection/systematic-injection.ts";
import { isConfirmed } from "#checker/verdict/real-code.ts";
import { LimitReachedError, type StopReason } from "#checker/core/explore/limits.ts";
import { Random } from "#checker/core/random.ts";
import { formatWithThousandsSeparators } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { FailureList, type FailureOptions } from "./failure-list.ts";
import type { Nemesis } from "#checker/real-code/random/nemesis.ts";
import {
  createFeatureCheck,
  type SearchFeature,
  type FeatureCheck,
} from "#checker/real-code/random/features.ts";
import { RunPlanner, type PlannerOptions } from "./run-planner.ts";
import { Statistics } from "./statistics.ts";

export interface SearchOptions extends AdapterOptions, FailureOptions, PlannerOptions {
  /**
   * The number of commands that the search may send. Reproducing and shrinking a failure do not
   * count.
   */
  readonly steps: number;
  readonly seed: number;
  /** The largest number of adapter processes at a time. */
  readonly jobs: number;
  readonly skip: readonly PropertyName[];
  readonly without: readonly SearchFeature[];
  readonly maxRounds?: number | undefined;
  readonly stopsAtFirst: boolean;
  /** Called after each run, with the actions, or the scenario and the faults, that the run has used. */
  readonly onRun?: (run: Run, usedFeatures: readonly SearchFeature[]) => void;
}

/** Why a search ended before its last step. "deaths" means that the adapter kept crashing. */
export type EarlyEnd = Exclude<StopReason, "states"> | "first" | "hang" | "deaths";

export interface TestOutcome {
  /** The adapter's response to "hello", or null if a limit was reached before it came. */
  readonly hello: Hello | null;
  readonly steps: number;
  readonly earlyEnd: EarlyEnd | null;
  readonly statistics: Statistics;
  /** Absent if systematic fault injection was disabled. */
  readonly sweep?: InjectionCoverage;
  /** Present if the user supplied scripts. */
  readonly unreachedGoals?: readonly UnreachedStep[];
  readonly failures: FailureList["failures"];
  readonly known: FailureList["known"];
  /**
   * True if a limit interrupted some liveness checks, and we could not even finish the oldest. It
   * may have been stuck.
   */
  readonly hasCutRecovery: boolean;
}

/**
 * Limits how many runs are in progress. The more there are, the later each one ends. So we add one
 * slot for every 500 steps taken, to report an easy bug early. And we keep only one for every 400
 * steps left, so that the end of the search cuts few runs short.
 */
const stepsPerSlot = { taken: 500, left: 400 };
/**
 * Shrinking tries this many candidates at once. It continues from the first that fails, so more
 * would mostly be wasted.
 */
const shrinkingSlots = 4;
/**
 * Which runs we replay to check that the adapter is deterministic: every 200th, and the first four
 * in which a timer started an election, because unseeded timers are the most common cause.
 */
const replayedRuns = { first: 4, interval: 200 };

/**
 * When the time is up, some failures may be unconfirmed, and some recoveries unfinished. We keep a share
 * of `--max-seconds` for those, and allow a short grace period beyond it for very small limits.
 */
const reserve = { share: 0.1, maxMs: 60_000, graceMs: 3000 };

/** The value of `steps` for a search that is limited only by time. */
export const unlimitedSteps = Number.MAX_SAFE_INTEGER;

/**
 * @throws UsageError if the adapter does not start or breaks the protocol, or if an option does not
 *   fit the adapter.
 */
export async function searchAdapter(options: SearchOptions): Promise<TestOutcome> {
  const { limits } = options;
  const reserveMs = Math.min(reserve.share * limits.remainingMs, reserve.maxMs);
  const searchLimits = limits.with({ deadlineMs: limits.options.deadlineMs - reserveMs });
  await using pool = new AdapterPool({ ...options, limits: searchLimits });

  let hello;
  try {
    hello = await pool.greet();
  } catch (error) {
    if (!(error instanceof LimitReachedError)) throw error;
    const earlyEnd = error.stopReason as EarlyEnd;
    const nothing = { steps: 0, statistics: new Statistics(), failures: [], known: [] };
    return { ...nothing, hello: null, earlyEnd, hasCutRecovery: false };
  }
  return await new Search(pool, hello, options).perform();
}

class Search {
  readonly #statistics = new Statistics();
  readonly #seeds: Random;
  readonly #isEnabled: FeatureCheck;
  readonly #runOptions: RunOptions;
  readonly #failures: FailureList;
  readonly #planner: RunPlanner;
  #stopReason: StopReason | null = null;
  #startedRuns = 0;

  constructor(
    private readonly pool: AdapterPool,
    private readonly hello: Hello,
    private readonly options: SearchOptions,
  ) {
    const { skip, without, maxRounds, steps, jobs } = options;
    this.#seeds = new Random(options.seed);
    this.#isEnabled = createFeatureCheck(hello, without);
    this.#planner = new RunPlanner(hello, this.#isEnabled, options);

    const ops = hello.ops?.filter((op) => this.#isEnabled(op as SearchFeature)) ?? [];
    const common = { hello: { ...hello, ops }, skip, maxRounds };
    this.#runOptions = {
      ...common,
      livenessTimeouts: livenessTimeouts.search,
      budget: { left: steps },
    };

    const investigation: InvestigationOptions = {
      ...options,
      ...common,
      livenessTimeouts: livenessTimeouts.full,
      lanes: hello.clusters ? shrinkingSlots : Math.min(jobs, shrinkingSlots),
      sizes: this.#planner.sizes ?? range(1, maxMembers + 1),
    };
    this.#failures = new FailureList({ ...options, ...investigation }, this.#statistics);
  }

  async perform(): Promise<TestOutcome> {
    const { limits, stopsAtFirst, scenarios } = this.options;
    const { injection } = this.#planner;
    const warning = this.#planner.findSizeWarning();
    if (warning !== undefined) limits.progress.print(warning);

    await this.#runWithinLimits(this.#takeRuns());

    const earlyEnd = this.#findEarlyEnd();
    if (earlyEnd === null || earlyEnd === "time") {
      await this.pool.stop();
      const extended = limits.with({ deadlineMs: limits.options.deadlineMs + reserve.graceMs });
      await this.#runWithinLimits(
        this.#failures.examineRest(this.#takenSteps, stopsAtFirst, extended),
      );
    }

    return {
      hello: this.hello,
      steps: this.#takenSteps,
      earlyEnd: this.#findEarlyEnd(),
      statistics: this.#statistics,
      ...(this.#isEnabled("sweep") && { sweep: injection.summarizeCoverage() }),
      ...(scenarios && { unreachedGoals: injection.listUnreachedSteps() }),
      failures: this.#failures.finish(this.#takenSteps),
      known: this.#failures.known,
      hasCutRecovery: this.#failures.oldestCut !== undefined,
    };
  }

  async #takeRuns(): Promise<void> {
    const { jobs, steps, stopsAtFirst } = this.options;
    while (this.#takenSteps < steps && this.#findEarlyEnd() === null) {
      // Once a process has crashed, each run gets a process to itself, so that we can tell which
      // run was the cause.
      const isShared = this.hello.clusters === true && this.#failures.deaths === 0;
      await this.pool.serve(isShared ? maxClusterSlots : jobs, jobs, (slot, busySlots) =>
        this.#mayStartRun(busySlots, isShared) ? this.#takeRun(slot, isShared) : null,
      );
      // An investigation starts processes of its own, and there must never be more than `jobs`.
      if (this.#failures.hasNew) await this.pool.stop();
      await this.#failures.investigateNew(this.#takenSteps, stopsAtFirst);
    }
  }

  get #takenSteps(): number {
    return this.options.steps - this.#runOptions.budget.left;
  }

  #findEarlyEnd(): EarlyEnd | null {
    if (this.#stopReason !== null && this.#stopReason !== "states") return this.#stopReason;
    if (this.options.stopsAtFirst && this.#failures.failures.some(isConfirmed)) return "first";
    return this.#failures.findReasonToGiveUp();
  }

  #mayStartRun(busySlots: number, isShared: boolean): boolean {
    const { left } = this.#runOptions.budget;
    if (isShared && this.#failures.deaths > 0) return false;
    if (left === 0 || this.#failures.hasNew || this.#findEarlyEnd() !== null) return false;
    return busySlots <= Math.min(this.#takenSteps / stepsPerSlot.taken, left / stepsPerSlot.left);
  }

  async #takeRun(slot: ClusterSlot, isShared: boolean): Promise<void> {
    const number = this.#startedRuns++;
    const random = new Random(this.#seeds.drawInteger(2 ** 32));
    const options = { ...this.#runOptions, sendsAhead: isShared && maySendAhead(this.hello) };
    const createRun = (setup: Setup): Run => new Run(slot, setup, options);
    const planned = this.#planner.plan(random, createRun);
    const { nemesis } = planned;
    const { run } = nemesis;

    const isComplete = await this.#runWithinLimits(run.execute(planned.drive), run);
    planned.finish();
    this.#noteRun(nemesis, isShared);
    if (run.violation !== undefined || !isComplete) return;

    const hasTimedElection = (run.recovery?.cost?.ticks ?? 0) > 0;
    const isAmongFirst = hasTimedElection && this.#statistics.repeats.runs < replayedRuns.first;
    if (isAmongFirst || number % replayedRuns.interval === 0)
      await this.#runWithinLimits(this.#replay(slot, run, isShared));
  }

  #noteRun({ run, usedFeatures, actionResults }: Nemesis, isShared: boolean): void {
    this.options.onRun?.(run, usedFeatures);
    this.#statistics.addRun(run);
    this.#statistics.addActions(actionResults);
    this.#rejectUncountableRounds(run);
    this.#showProgress();
    if (run.violation !== undefined) this.#failures.add(run, this.#takenSteps, isShared);
  }

  async #replay(slot: ClusterSlot, run: Run, isShared: boolean): Promise<void> {
    const replay = await replaySchedule(slot, run.schedule, this.#runOptions, "similar");
    if (replay.violation?.death === undefined) this.#statistics.addRepeat(run, replay);
    if (replay.violation !== undefined) this.#failures.add(replay, this.#takenSteps, isShared);
  }

  /**
   * Awaits `work`, and returns false if a limit or another run's panic has interrupted it.
   *
   * @param run - The run that `work` executes, if any.
   */
  async #runWithinLimits(work: Promise<void>, run?: Run): Promise<boolean> {
    try {
      await work;
      return true;
    } catch (error) {
      if (error instanceof ExitAfterPanic) this.#failures.deaths += 1;
      else if (error instanceof LimitReachedError) this.#noteLimit(error.stopReason, run);
      else throw error;
      return false;
    }
  }

  #noteLimit(stopReason: StopReason, run: Run | undefined): void {
    if (stopReason !== "states") this.#stopReason = stopReason;
    if (run !== undefined) this.#failures.addCut(run);
  }

  #rejectUncountableRounds({ states }: Run): void {
    const lacksTerm = states.some(({ isLeader, term }) => isLeader && term === undefined);
    if (lacksTerm && this.options.maxRounds !== undefined)
      throw new UsageError('--max-rounds needs the field "term" in the responses of the adapter.');
  }

  #showProgress(): void {
    if (this.#statistics.runs % 16 !== 1) return;
    const [taken, all] = [this.#takenSteps, this.options.steps].map(formatWithThousandsSeparators);
    const amount = this.options.steps === unlimitedSteps ? taken : `${taken} of ${all}`;
    this.options.limits.progress.note(`searching: ${amount} steps`);
  }
}
