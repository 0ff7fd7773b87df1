/**
 * Groups the failing runs of a search into failures, and has each new failure confirmed and shrunk.
 *
 * One bug can fail hundreds of runs, and the user wants one report of it, or none if it is in `--known`.
 * Most runs can be classified at once. Four kinds need another replay first, and wait in a queue:
 *
 * - A cluster that seems stuck may only be slow.
 * - A process that dies ends all the runs that it hosts, but only one of them killed it.
 * - A liveness check that a limit interrupted may have been stuck.
 * - A run that resembles a known failure may turn out to have the same shape once it is shrunk.
 */

import {
  adaptOptions,
  investigate,
  livenessTimeouts,
  replayRepeatedly,
  violationOf,
  type Failure,
  type InvestigationOptions,
} from "#checker/real-code/failures/investigate.ts";
import { matchesKey } from "#checker/real-code/failures/key-pattern.ts";
import { Replayer } from "#checker/real-code/failures/replayer.ts";
import {
  computeSignature,
  describeSymptom,
  hasSymptom,
  isMatchedByShape,
  isSameViolation,
  suppresses,
  type FailureSignature,
} from "#checker/real-code/failures/signature.ts";
import type { PropertyName } from "#checker/real-code/run/properties.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { isConfirmed } from "#checker/verdict/real-code.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { Statistics } from "./statistics.ts";

/** A saved run of `--known` that has failed in today's replay. It is plain data, like its signature. */
export interface KnownFailure {
  readonly path: string;
  readonly property: PropertyName;
  readonly reason: string;
  readonly signature: FailureSignature;
}

export interface CountedKnownFailure extends KnownFailure {
  /** How many runs of the search it has suppressed. */
  runs: number;
}

export interface FailureOptions {
  /** Called as soon as a failure is found, so that it can be saved, and again after it has been shrunk. */
  readonly onFailure: (failure: Failure, stage: "found" | "investigated") => void;
  readonly known?: readonly KnownFailure[];
  /** If set, violations whose key does not match this pattern are ignored. See key-pattern.ts. */
  readonly keyPattern?: string | undefined;
}

/** Each crash costs the start of a new process, so a search that has found a failure stops after this many. */
const maxProcessCrashes = 100;
/** If this many runs have all failed while their members started, the adapter is broken and we stop. */
const maxFailedStarts = 20;
/** If a failure does not reproduce, we try again with a later run that shows it, up to this many times. */
const maxInvestigations = 5;
/** Without this limit, a panic whose message differs in every run would use up all the time. */
const maxFailuresPerProperty = 10;

export class FailureList {
  readonly failures: Failure[] = [];
  readonly known: readonly CountedKnownFailure[];
  /** How often a process of the adapter has died or hung. */
  deaths = 0;
  /** The longest liveness check that a limit interrupted. `examineRest` finishes it, and clears this. */
  oldestCut: Run | undefined;

  #hasHung = false;
  /** How many runs have failed before their first step. */
  #failedStarts = 0;
  readonly #investigationCounts = new Map<Failure, number>();
  readonly #uninvestigated: Failure[] = [];
  /** The first run that seems stuck, for each key. */
  readonly #stuckRuns = new Map<string, Run>();
  /** The runs that a process was hosting when it died. */
  readonly #crashSuspects: Run[] = [];
  /** Failures that resemble a known one. They are reported only if they still differ after shrinking. */
  readonly #lookalikes: Failure[] = [];

  constructor(
    private options: InvestigationOptions & FailureOptions,
    private readonly statistics: Statistics,
  ) {
    this.known = (options.known ?? []).map((known) => ({ ...known, runs: 0 }));
  }

  /** True if some queue holds work for `investigateNew`. */
  get hasNew(): boolean {
    const queues = [this.#uninvestigated, this.#crashSuspects, this.#lookalikes];
    return this.#stuckRuns.size > 0 || queues.some(({ length }) => length > 0);
  }

  findReasonToGiveUp(): "hang" | "deaths" | null {
    if (this.#hasHung) return "hang";
    const neverStarts =
      this.#failedStarts >= maxFailedStarts && this.#failedStarts === this.statistics.runs;
    if (neverStarts) return "deaths";
    return this.deaths >= maxProcessCrashes && this.failures.length > 0 ? "deaths" : null;
  }

  /**
   * Adds a run that has a violation.
   *
   * @param steps - How many steps the search has taken so far.
   * @param isShared - Whether the same process was hosting other runs.
   */
  add(run: Run, steps: number, isShared: boolean): void {
    const { key, isStuck, death } = run.violation!;
    if (run.steps.length === 0) this.#failedStarts += 1;

    if (death !== undefined && isShared) this.#crashSuspects.push(run);
    else if (isStuck && !this.#isExplained(run)) this.#stuckRuns.getOrInsert(key, run);
    else this.#classify(run, steps);
  }

  /** Adds a run that a limit has interrupted. */
  addCut(run: Run): void {
    if (countLivenessSteps(run) > countLivenessSteps(this.oldestCut)) this.oldestCut = run;
  }

  /**
   * Empties the queues. With `stopsAtFirst`, it skips the slow replays once a failure is confirmed.
   *
   * @throws LimitReachedError, or UsageError if a response is invalid.
   */
  async investigateNew(steps: number, stopsAtFirst: boolean): Promise<void> {
    if (this.#crashSuspects.length > 0) this.#classify(await this.#findCauseOfCrash(), steps);
    this.#crashSuspects.length = 0;

    while (this.hasNew) {
      const failure = this.#uninvestigated.shift();
      if (failure !== undefined) {
        await this.#investigate(failure);
      } else if (stopsAtFirst && this.failures.some(isConfirmed)) {
        this.#stuckRuns.clear();
        this.#lookalikes.length = 0;
      } else if (this.#lookalikes.length > 0) {
        await this.#examineLookalike();
      } else {
        await this.#examineStuckRun(steps);
      }
    }
  }

  /**
   * Finishes what the end of the search has left open.
   *
   * A stuck liveness check lasts far longer than one that succeeds, so a short search could interrupt every
   * stuck one and pass. To prevent that, we replay the longest interrupted check to its end.
   *
   * @throws LimitReachedError, or UsageError if a response is invalid.
   */
  async examineRest(steps: number, stopsAtFirst: boolean, limits: Limits): Promise<void> {
    this.options = { ...this.options, limits };
    if (this.oldestCut !== undefined) {
      const { setup, steps: taken, recovery } = this.oldestCut;
      const schedule = { setup, steps: taken.slice(0, recovery!.start), recovery: recovery!.plan };
      limits.progress.note("finishing the last liveness check");
      const [run] = await Replayer.use(
        { ...this.options, livenessTimeouts: livenessTimeouts.search },
        (replayer) => replayer.replay([schedule]),
      );
      this.oldestCut = undefined;
      if (run!.violation !== undefined) this.add(run!, steps, false);
    }
    await this.investigateNew(steps, stopsAtFirst);
  }

  /** Returns all failures. Runs that a limit has left in a queue are included, as unconfirmed failures. */
  finish(steps: number): Failure[] {
    for (const run of [...this.#crashSuspects.slice(0, 1), ...this.#stuckRuns.values()])
      this.#classify(run, steps);
    for (const failure of this.#lookalikes)
      if (!this.#countAsEarlierFailure(failure.run)) this.#report(failure, "found");
    return this.failures;
  }

  /** Tests whether a known or a confirmed failure accounts for this run, so that it needs no replay. */
  #isExplained(run: Run): boolean {
    if (this.#listSuppressors(run).length > 0) return true;
    const earlier = this.#findEarlierFailure(run);
    return earlier !== undefined && isConfirmed(earlier);
  }

  /** @param isReplay - True if the run is itself a replay that has confirmed its violation. */
  #classify(run: Run, steps: number, isReplay = false): void {
    const { property, key, death } = run.violation!;
    if (death !== undefined) this.deaths += 1;
    if (death?.isHang) this.#hasHung = true;

    const { skip, keyPattern } = this.options;
    // A panic ends its run even with `--skip NoPanic`, because the member cannot continue.
    if (skip.includes(property)) return;
    if (keyPattern !== undefined && !matchesKey(keyPattern, key)) return;
    if (this.#countAsKnown(run) || this.#countAsEarlierFailure(run)) return;

    const replays = { count: Number(isReplay), reproduced: Number(isReplay) };
    const failure = { run, replays, isShrunk: false, runs: 1, foundAfter: steps };
    const mayBeKnown = this.known.some(
      ({ signature }) => signature.key === key && isMatchedByShape(signature),
    );
    if (mayBeKnown) this.#lookalikes.push(failure);
    else if (this.#report(failure, "found")) this.#uninvestigated.push(failure);
  }

  /** Returns false if the failure is dropped, because its property has too many already. */
  #report(failure: Failure, stage: "found" | "investigated"): boolean {
    const { property } = violationOf(failure);
    const others = this.failures.filter((other) => violationOf(other).property === property);
    if (others.length >= maxFailuresPerProperty) return false;

    this.failures.push(failure);
    this.options.onFailure(failure, stage);
    return true;
  }

  #countAsKnown(run: Run): boolean {
    const suppressors = this.#listSuppressors(run);
    for (const known of suppressors) known.runs += 1;
    return suppressors.length > 0;
  }

  #listSuppressors(run: Run): CountedKnownFailure[] {
    if (this.known.length === 0) return [];
    const signature = computeSignature(run);
    return this.known.filter((known) => suppresses(known.signature, signature));
  }

  /** If the earlier failure is not confirmed, this run may take the place of its run. */
  #countAsEarlierFailure(run: Run): boolean {
    const failure = this.#findEarlierFailure(run);
    if (failure === undefined) return false;
    failure.runs += 1;
    if (isConfirmed(failure)) return true;

    if (this.#uninvestigated.includes(failure)) {
      if (run.schedule.steps.length < failure.run.schedule.steps.length) failure.run = run;
    } else if ((this.#investigationCounts.get(failure) ?? 0) < maxInvestigations) {
      Object.assign(failure, { run, replays: { count: 0, reproduced: 0 } });
      this.#uninvestigated.push(failure);
    }
    return true;
  }

  #findEarlierFailure(run: Run): Failure | undefined {
    const symptom = describeSymptom(run);
    return (
      this.failures.find((failure) => hasSymptom(symptom, describeSymptom(failure.run))) ??
      // Until a run has been shrunk, we do not know which of its tags matter.
      this.#uninvestigated.find((failure) => isSameViolation(symptom, describeSymptom(failure.run)))
    );
  }

  async #investigate(failure: Failure): Promise<void> {
    this.#investigationCounts.set(failure, (this.#investigationCounts.get(failure) ?? 0) + 1);
    try {
      await investigate(failure, this.options);
    } finally {
      this.options.onFailure(failure, "investigated");
    }
  }

  /**
   * Shrinking can change the shape of a run, for example by removing members. So without this second
   * comparison, a saved run might not even suppress the run from which it was shrunk.
   */
  async #examineLookalike(): Promise<void> {
    // It stays in the queue for now, so that `finish` reports it if a limit interrupts us.
    const failure = this.#lookalikes[0]!;
    if (!this.#countAsEarlierFailure(failure.run)) {
      await investigate(failure, this.options);
      if (!this.#countAsKnown(failure.run)) this.#report(failure, "investigated");
    }
    this.#lookalikes.shift();
  }

  /** Replays each suspect alone. If none kills its process, we return the first, which will stay unconfirmed. */
  #findCauseOfCrash(): Promise<Run> {
    const first = this.#crashSuspects[0]!;
    this.options.limits.progress.note("finding the run in which the adapter died");
    const options = adaptOptions(this.options, first.violation!, { waitsBriefly: true });
    return Replayer.use(options, async (replayer) => {
      for (const suspect of this.#crashSuspects) {
        const [run] = await replayer.replay([suspect.schedule]);
        if (run!.violation?.death === undefined) continue;
        // The replay waited only briefly, so its own message would understate how long a hang lasts.
        if (run!.violation.key === suspect.violation!.key) run!.violation = suspect.violation;
        return run!;
      }
      return first;
    });
  }

  /** Replays a run that seemed stuck with the full liveness timeout. */
  async #examineStuckRun(steps: number): Promise<void> {
    const [key, suspect] = [...this.#stuckRuns][0]!;
    this.options.limits.progress.note("waiting for a slow cluster to recover");

    // With threads in the adapter, every replay may recover quickly. The suspect then stays unconfirmed.
    let result = suspect;
    const options = adaptOptions(this.options, suspect.violation!);
    await replayRepeatedly(suspect.schedule, options, (run) => {
      const isSlow = run.steps.length > suspect.steps.length;
      if (run.violation !== undefined || isSlow) result = run;
      return result !== suspect;
    });

    if (result.violation === undefined) this.statistics.addRecovery(result);
    else this.#classify(result, steps, result !== suspect && result.violation.key === key);
    this.#stuckRuns.delete(key);
  }
}

const countLivenessSteps = (run: Run | undefined): number =>
  run?.recovery === undefined ? 0 : run.steps.length - run.recovery.start;
