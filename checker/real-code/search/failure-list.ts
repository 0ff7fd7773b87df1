/**
 * Sorts the failing runs of a search into failures, and has each new one investigated. Three kinds of run are only
 * *suspects* at first. A cluster that seems stuck may merely be slow, a process that dies ends all of its runs, and
 * a recovery that a limit has cut short may have been stuck.
 */

import {
  covers,
  identifyRun,
  identifySavedRun,
  type FailureIdentity,
} from "#checker/real-code/failures/identity.ts";
import {
  adaptOptions,
  investigate,
  livenessTimeouts,
  reproduceRun,
  violationOf,
  type Failure,
  type InvestigationOptions,
} from "#checker/real-code/failures/investigate.ts";
import { Replayer } from "#checker/real-code/failures/replayer.ts";
import type { SavedFile } from "#checker/real-code/failures/saved-files.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import { isConfirmed } from "#checker/verdict/real-code.ts";
import type { Limits } from "#checker/core/explore/limits.ts";
import type { Statistics } from "./statistics.ts";

export type FailureListener = (failure: Failure, stage: "found" | "investigated") => void;

export interface KnownFile extends SavedFile {
  /** The open bugs that its steps trigger. */
  readonly triggered?: readonly string[];
}

/** A failure that the user has accepted. The search counts the runs that end in it, and goes on. */
export interface KnownFailure extends SavedFile {
  readonly identity: FailureIdentity;
  runs: number;
}

export interface FailureOptions {
  /** Is called when a failure is found, and again when it has been investigated. */
  readonly onFailure: FailureListener;
  /** The failures that are only counted. */
  readonly known?: readonly KnownFile[];
  /** If set, whatever this does not cover is ignored. */
  readonly sought?: FailureIdentity | undefined;
}

/** Each death costs the start of a process. */
const maxDeaths = 100;
/** A failure that did not come back is tried again with this many later runs. */
const maxInvestigations = 5;
/** Panics whose texts all differ would otherwise take all the time. */
const maxFailuresPerProperty = 10;

export class FailureList {
  readonly failures: Failure[] = [];
  readonly known: readonly KnownFailure[];
  deaths = 0;
  /** Of the recoveries that a limit has cut short, the one that had lasted longest, until it has been finished. */
  oldestCut: Run | undefined;

  #hasHung = false;
  readonly #uninvestigated: Failure[] = [];
  readonly #investigations = new Map<Failure, number>();
  /** The first run that seems stuck in each new way. */
  readonly #stuck = new Map<string, Run>();
  /** The runs that were in a process when it died. */
  readonly #bystanders: Run[] = [];

  constructor(
    private options: InvestigationOptions & FailureOptions,
    private readonly statistics: Statistics,
  ) {
    this.known = (options.known ?? []).map((file) => ({
      ...file,
      identity: identifySavedRun(file.saved, file.triggered),
      runs: 0,
    }));
  }

  get hasNew(): boolean {
    return this.#uninvestigated.length + this.#stuck.size + this.#bystanders.length > 0;
  }

  findReasonToGiveUp(): "hang" | "deaths" | null {
    if (this.#hasHung) return "hang";
    return this.deaths >= maxDeaths && this.failures.length > 0 ? "deaths" : null;
  }

  /** @param isShared - Whether other runs were in the same process. */
  add(run: Run, steps: number, isShared: boolean): void {
    const { key, isStuck, death } = run.violation!;
    if (death !== undefined && isShared) this.#bystanders.push(run);
    else if (!isStuck || this.#isEstablished(identifyRun(run))) this.#register(run, steps);
    else if (!this.#stuck.has(key)) this.#stuck.set(key, run);
  }

  /** Notes a run that a limit has ended. */
  addCut(run: Run): void {
    if (measureRecovery(run) > measureRecovery(this.oldestCut)) this.oldestCut = run;
  }

  /**
   * Examines what the end of a search has left open. A stuck recovery lasts far longer than any other, so a
   * limit may cut all of those, and the oldest is the likeliest to be one.
   *
   * @throws LimitReachedError, or UsageError if an answer is wrong.
   */
  async examineRest(steps: number, stopsAtFirst: boolean, limits: Limits): Promise<void> {
    this.options = { ...this.options, limits };
    if (this.oldestCut !== undefined) {
      const { setup, steps: taken, recovery } = this.oldestCut;
      const schedule = { setup, steps: taken.slice(0, recovery!.start), recovery: recovery!.plan };
      limits.progress.note("finishing the last recovery");
      const [run] = await Replayer.use(
        { ...this.options, livenessTimeouts: livenessTimeouts.search },
        (replayer) => replayer.replay([schedule]),
      );
      this.oldestCut = undefined;
      if (run!.violation !== undefined) this.add(run!, steps, false);
    }
    await this.investigateNew(steps, stopsAtFirst);
  }

  /** @throws LimitReachedError, or UsageError if an answer is wrong. */
  async investigateNew(steps: number, stopsAtFirst: boolean): Promise<void> {
    if (this.#bystanders.length > 0) this.#register(await this.#findCauseOfDeath(), steps);
    this.#bystanders.length = 0;

    const isOver = (): boolean => stopsAtFirst && this.failures.some(isConfirmed);
    while (this.hasNew) {
      const failure = this.#uninvestigated.shift();
      if (failure === undefined) await this.#examineStuckRun(steps, isOver());
      else await this.#investigate(failure);
    }
  }

  /** Returns the failures, with the suspects that a limit has left unexamined. */
  finish(steps: number): Failure[] {
    for (const run of [...this.#bystanders.slice(0, 1), ...this.#stuck.values()])
      this.#register(run, steps);
    return this.failures;
  }

  /** Until a failure has been shrunk, it is not known which of its circumstances matter. */
  #find(identity: FailureIdentity): Failure | undefined {
    return (
      this.failures.find(({ run }) => covers(identifyRun(run), identity)) ??
      this.#uninvestigated.find((failure) => violationOf(failure).key === identity.key)
    );
  }

  #listKnown(identity: FailureIdentity): KnownFailure[] {
    return this.known.filter((known) => covers(known.identity, identity));
  }

  #isEstablished(identity: FailureIdentity): boolean {
    const failure = this.#find(identity);
    return failure === undefined ? this.#listKnown(identity).length > 0 : isConfirmed(failure);
  }

  /** @param isRepeat - Whether the run is itself a replay that has confirmed its failure. */
  #register(run: Run, steps: number, isRepeat = false): void {
    const { property, death } = run.violation!;
    if (death !== undefined) this.deaths += 1;
    if (death?.isHang) this.#hasHung = true;
    // A member that has panicked cannot go on, so its run has ended even if the user has left that out.
    if (this.options.skip.includes(property)) return;

    const identity = identifyRun(run);
    const { sought } = this.options;
    if (sought !== undefined && !covers(sought, identity)) return;
    const known = this.#listKnown(identity);
    for (const each of known) each.runs += 1;
    if (known.length > 0) return;

    const earlier = this.#find(identity);
    if (earlier !== undefined) return this.#countAgain(earlier, run);
    const similar = this.failures.filter((each) => violationOf(each).property === property);
    if (similar.length >= maxFailuresPerProperty) return;

    const replays = { count: Number(isRepeat), reproduced: Number(isRepeat) };
    const failure = { run, replays, isShrunk: false, runs: 1, foundAfter: steps };
    this.failures.push(failure);
    this.#uninvestigated.push(failure);
    this.options.onFailure(failure, "found");
  }

  #countAgain(failure: Failure, run: Run): void {
    failure.runs += 1;
    if (isConfirmed(failure)) return;

    if (this.#uninvestigated.includes(failure)) {
      if (run.schedule.steps.length < failure.run.schedule.steps.length) failure.run = run;
    } else if (this.#investigations.get(failure)! < maxInvestigations) {
      Object.assign(failure, { run, replays: { count: 0, reproduced: 0 } });
      this.#uninvestigated.push(failure);
    }
  }

  async #investigate(failure: Failure): Promise<void> {
    this.#investigations.set(failure, (this.#investigations.get(failure) ?? 0) + 1);
    try {
      await investigate(failure, this.options);
    } finally {
      this.options.onFailure(failure, "investigated");
    }
  }

  /** Repeats each run alone. If none kills its process then, the first stands for all, and will not be confirmed. */
  #findCauseOfDeath(): Promise<Run> {
    const [first] = this.#bystanders;
    this.options.limits.progress.note("finding the run in which the adapter died");
    return Replayer.use(adaptOptions(this.options, first!.violation!, true), async (replayer) => {
      for (const suspect of this.#bystanders) {
        const [run] = await replayer.replay([suspect.schedule]);
        if (run!.violation?.death === undefined) continue;
        // The replay has waited only briefly, so its own reason would understate a hang.
        if (run!.violation.key === suspect.violation!.key) run!.violation = suspect.violation;
        return run!;
      }
      return first!;
    });
  }

  /** Repeats a run that seemed stuck with full patience. If it then recovers, that is one more recovery. */
  async #examineStuckRun(steps: number, isNeedless: boolean): Promise<void> {
    const [key, suspect] = [...this.#stuck][0]!;
    if (!isNeedless) {
      this.options.limits.progress.note("waiting for a slow recovery");
      const judged = await this.#waitLonger(suspect);
      if (judged.violation === undefined) this.statistics.addRecovery(judged);
      else this.#register(judged, steps, judged !== suspect && judged.violation.key === key);
    }
    this.#stuck.delete(key);
  }

  /** Returns the suspect itself if every replay recovers quickly, which only an adapter with threads can cause. */
  async #waitLonger(suspect: Run): Promise<Run> {
    let judged = suspect;
    await reproduceRun(suspect.schedule, adaptOptions(this.options, suspect.violation!), (run) => {
      const isSlow = run.steps.length > suspect.steps.length;
      if (run.violation !== undefined || isSlow) judged = run;
      return judged !== suspect;
    });
    return judged;
  }
}

/** Returns the number of steps that a run has spent in its recovery. */
const measureRecovery = (run: Run | undefined): number =>
  run?.recovery === undefined ? 0 : run.steps.length - run.recovery.start;
