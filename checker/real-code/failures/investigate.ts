/**
 * Turns a failing run of the search into a failure that we can report. That takes three steps:
 *
 * 1. Confirm it, by replaying it in a new process. The search reuses its processes for thousands of runs,
 *    so the cause could be state that an earlier run left in the adapter.
 * 2. Shrink it.
 * 3. Replay the shrunk run up to ten times in another new process, to see whether it is flaky.
 */

import { AdapterPool } from "#checker/real-code/protocol/pool.ts";
import type { Hello } from "#checker/real-code/protocol/schema.ts";
import type { RunViolation } from "#checker/real-code/run/properties.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Schedule } from "#checker/real-code/run/schedule.ts";
import { isConfirmed } from "#checker/verdict/real-code.ts";
import { findDifference } from "./differences.ts";
import { recordRun } from "./record.ts";
import { Replayer, type ReplayOptions } from "./replayer.ts";
import { shrinkRun } from "./shrink.ts";

export interface Failure {
  /** The shortest run that is known to show the failure. */
  run: Run;
  /** How often that run was replayed, and how many of the replays failed in the same way. */
  replays: { count: number; reproduced: number };
  /** False until shrinking has finished without reaching a limit. */
  isShrunk: boolean;
  /** How many runs of the search ended in this failure. */
  runs: number;
  /** How many steps the search had taken when it found the first of them. */
  readonly foundAfter: number;
}

export const violationOf = ({ run }: Failure): RunViolation => run.violation!;

export interface InvestigationOptions extends ReplayOptions {
  /** The numbers of voters that a shrunk cluster may have. */
  readonly sizes: readonly number[];
}

/**
 * How long the liveness check waits, in multiples of the longest election timeout. Split votes can delay a
 * correct cluster for 30 by chance, so a run that exceeds those is replayed with 300 before it counts.
 */
export const livenessTimeouts = { search: 30, full: 300 };

/** Shrinking is faster with a short wait. If the result then turns out to be merely slow, we try the next. */
const shrinkingLivenessTimeouts = [10, livenessTimeouts.search];

/** While shrinking a hang, we wait only this share of the time limit. The final replays wait in full. */
const shortHangShare = 0.1;

const defaultMaxReplays = 10;
/** Once replays have cost this many commands, one that fails is enough. */
const maxReplayCost = 20_000;
/** After this many commands, we give up confirming a failure whose replays all take the same course. */
const maxConfirmationCost = 100_000;

/**
 * Updates `failure` in place, so that it keeps the best run so far if a limit interrupts the work.
 *
 * @throws LimitReachedError, or UsageError if a response is invalid.
 */
export async function investigate(failure: Failure, options: InvestigationOptions): Promise<void> {
  const original = failure.run;
  const violation = violationOf(failure);
  // A JVM takes seconds to start, so the first two steps share a process, unless the failure kills it.
  await using pool = new AdapterPool(options);
  const shared = { ...options, pool: violation.death ? undefined : pool };

  const isFlaky = await confirm(failure, shared);
  if (!isConfirmed(failure)) return;

  for (const timeouts of violation.isStuck ? shrinkingLivenessTimeouts : [livenessTimeouts.full]) {
    // Keep half of the remaining time for the final replays and for other failures.
    const quick = { ...shared, livenessTimeouts: timeouts, limits: options.limits.share(0.5) };
    const shrunk = await Replayer.use(
      adaptOptions(quick, violation, { waitsBriefly: true }),
      (replayer) =>
        shrinkRun(original, replayer, {
          sizes: options.sizes,
          isFlaky,
          onProgress: (steps) =>
            options.limits.progress.note(`shrinking ${violation.property}: ${steps} steps`),
        }),
    );
    await pool.stop();
    if (await adoptIfReproducible(failure, shrunk, options)) return;
  }
}

/** Replays the run until it fails again. Returns whether the adapter behaved nondeterministically. */
async function confirm(failure: Failure, options: ReplayOptions): Promise<boolean> {
  const { run: original, replays } = failure;
  const violation = violationOf(failure);
  options.limits.progress.note(`confirming ${violation.property}`);

  // If the failure is already confirmed, we only compare the steps, and need not wait for the liveness check.
  const wasConfirmed = isConfirmed(failure);
  const replayOptions = wasConfirmed ? { ...options, livenessTimeouts: 1 } : options;
  let hasDiffered = false;
  await replayRepeatedly(
    original.schedule,
    adaptOptions(replayOptions, violation),
    (run, replayer) => {
      hasDiffered ||= findDifference(recordRun(original), recordRun(run)) !== null;
      if (!wasConfirmed) countReplay(replays, run, violation);
      return isConfirmed(failure) || (replayer.cost > maxConfirmationCost && !hasDiffered);
    },
  );
  return hasDiffered || replays.reproduced < replays.count;
}

/** Replays the shrunk run with the full time limits. If it fails again, it replaces the failure's run. */
async function adoptIfReproducible(
  failure: Failure,
  { run: shrunk, isComplete }: { run: Run; isComplete: boolean },
  options: ReplayOptions,
): Promise<boolean> {
  const violation = violationOf(failure);
  const hasSameLength = shrunk.schedule.steps.length === failure.run.schedule.steps.length;
  // `replay --shrink` may run out of time on a run that was fully shrunk when it was saved.
  const isShrunk = isComplete || (failure.isShrunk && hasSameLength);

  // If no time is left for replays, the shrinker's own replay counts, unless it used a shortened wait.
  const usedShortWait = violation.isStuck || violation.death?.isHang;
  if (shrunk !== failure.run && !usedShortWait && options.limits.isReached())
    Object.assign(failure, { run: shrunk, replays: { count: 1, reproduced: 1 }, isShrunk });

  const replays = { count: 0, reproduced: 0 };
  await replayRepeatedly(shrunk.schedule, adaptOptions(options, violation), (run, replayer) => {
    countReplay(replays, run, violation);
    if (run.violation?.key === violation.key) Object.assign(failure, { run, replays, isShrunk });
    return replays.reproduced > 0 && areReplaysExpensive(replayer);
  });
  return replays.reproduced > 0;
}

function countReplay(replays: Failure["replays"], run: Run, expected: RunViolation): void {
  replays.count += 1;
  if (run.violation?.key === expected.key) replays.reproduced += 1;
}

export const areReplaysExpensive = ({ cost }: Replayer): boolean => cost > maxReplayCost;

/** Replays a schedule until `isDone` returns true for a run, or `maxReplays` is reached. */
export function replayRepeatedly(
  schedule: Schedule,
  options: ReplayOptions,
  isDone: (run: Run, replayer: Replayer) => boolean,
  maxReplays = defaultMaxReplays,
): Promise<void> {
  return Replayer.use(options, async (replayer) => {
    for (let i = 0; i < maxReplays; i += 1) {
      const [run] = await replayer.replay([schedule]);
      if (isDone(run!, replayer)) return;
      if (options.isolatesReplays) await replayer.stopProcesses();
    }
  });
}

/** Adjusts the options of a replay to the kind of violation that it should reproduce. */
export function adaptOptions(
  options: ReplayOptions,
  { death, isStuck }: RunViolation,
  { waitsBriefly = false } = {},
): ReplayOptions {
  if (isStuck) return { ...options, sendsAhead: maySendAhead(options.hello) };
  if (death === undefined) return options;

  // A process that dies ends all of its runs, and an earlier run may be the cause. So replay it alone.
  const maxCallMs = options.maxCallMs * (waitsBriefly && death.isHang ? shortHangShare : 1);
  return { ...options, lanes: 1, isolatesReplays: true, maxCallMs };
}

/**
 * Tests whether we may send commands without waiting for each response. That speeds up the thousands of
 * ticks of a stuck cluster. But if the process dies, we cannot tell which command killed it.
 */
export const maySendAhead = ({ clusters, deterministic }: Hello): boolean =>
  clusters === true && deterministic === true;
