/**
 * The search of a library's real code. It starts runs until its steps are used up, half of them in the sweep and half
 * in random moves. Whenever one fails in a new way, the others come to their end, that failure is investigated, and
 * the search goes on.
 */

import { clamp, range } from "es-toolkit";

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
import type { InjectionScenario } from "#checker/real-code/injection/script.ts";
import {
  expectedSteps,
  SystematicInjection,
  type InjectionCoverage,
} from "#checker/real-code/injection/systematic-injection.ts";
import type { UnreachedGoal } from "#checker/real-code/report/schema.ts";
import { isConfirmed } from "#checker/verdict/real-code.ts";
import { LimitReachedError, type StopReason } from "#checker/core/explore/limits.ts";
import { Random } from "#checker/core/random.ts";
import { formatWithThousandsSeparators } from "#traces/util/format.ts";
import { UsageError } from "#traces/util/usage-error.ts";
import { FailureList, type FailureOptions } from "./failure-list.ts";
import { CoverageMap } from "#checker/real-code/random/coverage-map.ts";
import { drawSetup, runInitialActions } from "#checker/real-code/random/actions.ts";
import { Nemesis, type PlannedRun } from "#checker/real-code/random/nemesis.ts";
import {
  createFeatureCheck,
  type SearchFeature,
  type FeatureCheck,
} from "#checker/real-code/random/features.ts";
import { Statistics } from "./statistics.ts";

export interface SearchOptions extends AdapterOptions, FailureOptions {
  /** The number of commands that the search may give. Confirming and shrinking a failure come on top. */
  readonly steps: number;
  readonly seed: number;
  /** The most processes of the adapter that search at a time. */
  readonly jobs: number;
  /** The sizes of the clusters, in place of the adapter's. Those clusters have no spares. */
  readonly members?: readonly number[] | undefined;
  /** With `members`, the number of standby members that each cluster has besides its voters. */
  readonly standby?: number | undefined;
  readonly skip: readonly PropertyName[];
  readonly without: readonly SearchFeature[];
  readonly maxRounds?: number | undefined;
  /** Makes the runs, in place of random moves from the start. */
  readonly origin?: RunOrigin;
  /** Replaces the scenarios of the sweep, and begins each random run. */
  readonly scenario?: InjectionScenario | undefined;
  readonly stopsAtFirst: boolean;
  /** Is called after each run, with the moves, or the scenario and the faults, that it was made of. */
  readonly onRun?: (run: Run, ingredients: readonly SearchFeature[]) => void;
}

export interface RunOrigin {
  drawSetup(random: Random): Setup;
  drive(nemesis: Nemesis): Promise<void>;
}

/** Why a search has ended before its last step. */
export type EarlyEnd = Exclude<StopReason, "states"> | "first" | "hang" | "deaths";

export interface TestOutcome {
  /** The adapter's own answer, or null if a limit came first. */
  readonly hello: Hello | null;
  readonly steps: number;
  readonly earlyEnd: EarlyEnd | null;
  readonly statistics: Statistics;
  readonly sweep?: InjectionCoverage;
  readonly unreachedGoals?: readonly UnreachedGoal[];
  readonly failures: FailureList["failures"];
  readonly known: FailureList["known"];
  /** Whether a limit has cut recoveries short, and not even the oldest could be finished. */
  readonly hasCutRecovery: boolean;
}

/**
 * The more runs are under way, the later each one ends. So a search adds lanes slowly, to report an easy bug
 * early, and gives them up toward its end, so that its limit cuts few runs short.
 */
const stepsPerLane = { taken: 500, left: 400 };
/** Shrinking tries this many candidates at a time. More would mostly be tried in vain. */
const shrinkingLanes = 4;
/** A recovery with an election shows best whether timers repeat. The first such runs are repeated, and few others. */
const repeatedRuns = { first: 4, interval: 200 };

/** What a search has left open when its time is up may take this share of that time on top. */
const overtime = { share: 0.25, minMs: 5000, maxMs: 60_000 };

/** The `steps` of a search that only its time ends. */
export const unlimitedSteps = Number.MAX_SAFE_INTEGER;

/** @throws UsageError if the adapter does not start or gives a wrong answer, or if an option has no effect on it. */
export async function searchAdapter(options: SearchOptions): Promise<TestOutcome> {
  await using pool = new AdapterPool(options);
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
  readonly #guide = new CoverageMap();
  readonly #statistics = new Statistics();
  readonly #seeds: Random;
  readonly #may: FeatureCheck;
  readonly #runOptions: RunOptions;
  readonly #failures: FailureList;
  readonly #sweep: SystematicInjection;
  /** How many more steps the sweep has had than the random moves. */
  #sweepLead = 0;
  #stopReason: StopReason | null = null;
  #startedRuns = 0;

  constructor(
    private readonly pool: AdapterPool,
    private readonly hello: Hello,
    private readonly options: SearchOptions,
  ) {
    const { skip, without, maxRounds, steps, jobs } = options;
    this.#seeds = new Random(options.seed);
    this.#may = createFeatureCheck(hello, without);
    const { members, scenario } = options;
    const sizes = members ?? hello.sizes ?? undefined;
    const lacking = scenario?.needs.find((need) => !this.#may(need));
    if (lacking !== undefined)
      throw new UsageError(`${scenario!.name} needs "${lacking}", which is not in use.`);
    const scenarios = scenario && [scenario];
    this.#sweep = new SystematicInjection(
      this.#guide,
      this.#may,
      members === undefined,
      sizes,
      scenarios,
    );
    const ops = hello.ops?.filter((op) => this.#may(op as SearchFeature)) ?? [];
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
      lanes: hello.clusters ? shrinkingLanes : Math.min(jobs, shrinkingLanes),
      sizes: sizes ?? range(1, maxMembers + 1),
    };
    this.#failures = new FailureList({ ...options, ...investigation }, this.#statistics);
  }

  async perform(): Promise<TestOutcome> {
    const { limits, stopsAtFirst } = this.options;
    const overtimeMs = clamp(overtime.share * limits.remainingMs, overtime.minMs, overtime.maxMs);
    await this.#keepLimits(this.#takeRuns());

    const earlyEnd = this.#findEarlyEnd();
    if (earlyEnd === null || earlyEnd === "time") {
      await this.pool.stop();
      const extended = limits.with({ deadlineMs: limits.options.deadlineMs + overtimeMs });
      await this.#keepLimits(this.#failures.examineRest(this.#takenSteps, stopsAtFirst, extended));
    }

    return {
      hello: this.hello,
      steps: this.#takenSteps,
      earlyEnd: this.#findEarlyEnd(),
      statistics: this.#statistics,
      ...(this.#may("sweep") && { sweep: this.#sweep.coverage }),
      failures: this.#failures.finish(this.#takenSteps),
      known: this.#failures.known,
      hasCutRecovery: this.#failures.oldestCut !== undefined,
    };
  }

  async #takeRuns(): Promise<void> {
    const { jobs, steps, stopsAtFirst } = this.options;
    while (this.#takenSteps < steps && this.#findEarlyEnd() === null) {
      // Once a process has died, each run gets one to itself, so that it is clear which run was the cause.
      const isShared = this.hello.clusters === true && this.#failures.deaths === 0;
      await this.pool.serve(isShared ? maxClusterSlots : jobs, jobs, (lane, busyLanes) =>
        this.#mayStartRun(busyLanes, isShared) ? this.#takeRun(lane, isShared) : null,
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

  #mayStartRun(busyLanes: number, isShared: boolean): boolean {
    const { left } = this.#runOptions.budget;
    if (isShared && this.#failures.deaths > 0) return false;
    if (left === 0 || this.#failures.hasNew || this.#findEarlyEnd() !== null) return false;
    return busyLanes <= Math.min(this.#takenSteps / stepsPerLane.taken, left / stepsPerLane.left);
  }

  async #takeRun(lane: ClusterSlot, isShared: boolean): Promise<void> {
    const number = this.#startedRuns++;
    const random = new Random(this.#seeds.drawInteger(2 ** 32));
    const options = { ...this.#runOptions, sendsAhead: isShared && maySendAhead(this.hello) };
    const createRun = (setup: Setup): Run => new Run(lane, setup, options);
    const isSwept = this.#may("sweep") && (this.#sweepLead <= 0 || !this.#may("random"));
    const { nemesis, drive } = isSwept
      ? this.#sweep.plan(random, createRun)
      : this.#planMoves(random, createRun);
    const { run } = nemesis;

    const sign = isSwept ? 1 : -1;
    this.#sweepLead += sign * expectedSteps;
    const isComplete = await this.#keepLimits(run.execute(drive), run);
    this.#sweepLead += sign * (run.observations.length - expectedSteps);
    this.#noteRun(nemesis, isShared);
    if (run.violation !== undefined || !isComplete) return;

    const hasTimedElection = (run.recovery?.cost?.ticks ?? 0) > 0;
    const isAmongFirst = hasTimedElection && this.#statistics.repeats.runs < repeatedRuns.first;
    if (isAmongFirst || number % repeatedRuns.interval === 0)
      await this.#keepLimits(this.#repeat(lane, run, isShared));
  }

  #planMoves(random: Random, createRun: (setup: Setup) => Run): PlannedRun {
    const { origin, scenario } = this.options;
    if (scenario !== undefined) return this.#sweep.planMoves(random, createRun);
    const run = createRun(origin?.drawSetup(random) ?? this.#drawSetup(random));
    const nemesis = new Nemesis(run, random, this.#guide, this.#may);
    return { nemesis, drive: () => origin?.drive(nemesis) ?? runInitialActions(nemesis) };
  }

  #noteRun({ run, usedFeatures: ingredients }: Nemesis, isShared: boolean): void {
    this.options.onRun?.(run, ingredients);
    this.#statistics.addRun(run);
    this.#rejectUncountableRounds(run);
    this.#showProgress();
    if (run.violation !== undefined) this.#failures.add(run, this.#takenSteps, isShared);
  }

  async #repeat(lane: ClusterSlot, run: Run, isShared: boolean): Promise<void> {
    const repeat = await replaySchedule(lane, run.schedule, this.#runOptions, "similar");
    if (repeat.violation?.death === undefined) this.#statistics.addRepeat(run, repeat);
    if (repeat.violation !== undefined) this.#failures.add(repeat, this.#takenSteps, isShared);
  }

  #drawSetup(random: Random) {
    const { members } = this.options;
    const hasSpares = members === undefined && (this.#may("add") || this.#may("addLearner"));
    return drawSetup(random, members ?? this.hello.sizes ?? undefined, hasSpares);
  }

  /** Returns false if a limit or another run's panic has ended the work, which may be that of `run`. */
  async #keepLimits(work: Promise<void>, run?: Run): Promise<boolean> {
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
      throw new UsageError('--max-rounds needs the field "term" in the answers of the adapter.');
  }

  #showProgress(): void {
    if (this.#statistics.runs % 16 !== 1) return;
    const [taken, all] = [this.#takenSteps, this.options.steps].map(formatWithThousandsSeparators);
    const amount = this.options.steps === unlimitedSteps ? taken : `${taken} of ${all}`;
    this.options.limits.progress.note(`searching: ${amount} steps`);
  }
}
