/**
 * Confirms a failure, shrinks it, and counts how often it comes back. Each stage has new processes, so nothing
 * that an earlier run has left in the adapter can pass for a flaw of the library.
 */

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
  /** The shortest run that is known to show it. */
  run: Run;
  /** How often the steps of that run were repeated, and how often that showed the failure again. */
  replays: { count: number; reproduced: number };
  /** Whether shrinking has come to its own end, and not to a limit. */
  isShrunk: boolean;
  /** The number of the search's runs that ended in it. */
  runs: number;
  /** The number of steps that the search had taken when the first did. */
  readonly foundAfter: number;
}

export const violationOf = ({ run }: Failure): RunViolation => run.violation!;

/**
 * How many of the longest election timeouts a recovery gets. The search only suspects a cluster that is stuck
 * for 30, because split votes can take that long by chance. It is a failure once 300 were not enough.
 */
export const livenessTimeouts = { search: 30, full: 300 };

/** Shrinking first saves time by giving up sooner. Only if that ends in a mere delay does it wait for longer. */
const shrinkingPatiences = [10, livenessTimeouts.search];

const maxReplays = 10;
/** Replays that cost more than this, in commands, end as soon as the failure has come back. */
const maxReplayCost = 20_000;

/** Shrinking waits for a hang only briefly. The replays of its result wait for the full time. */
const hastyFraction = 0.1;

export interface InvestigationOptions extends ReplayOptions {
  readonly sizes: readonly number[];
}

/** The many ticks of a stuck cluster can leave together. A death could then not be blamed on its step. */
export const maySendAhead = ({ clusters, deterministic }: Hello): boolean =>
  clusters === true && deterministic === true;

/** A process that dies ends all of its runs, and may have died of what earlier ones left. So a death is repeated alone. */
export function adaptOptions<Options extends ReplayOptions>(
  options: Options,
  { death, isStuck }: RunViolation,
  isHasty = false,
): Options {
  if (isStuck) return { ...options, sendsAhead: maySendAhead(options.hello) };
  if (death === undefined) return options;
  const maxCallMs = options.maxCallMs * (isHasty && death.isHang ? hastyFraction : 1);
  return { ...options, lanes: 1, isEachAlone: true, maxCallMs };
}

/**
 * Improves a failure in place, so that it stays valid if a limit ends the work.
 *
 * @throws LimitReachedError, or UsageError if an answer is wrong.
 */
export async function investigate(failure: Failure, options: InvestigationOptions): Promise<void> {
  const original = failure.run;
  const violation = violationOf(failure);
  const { limits } = options;

  limits.progress.note(`repeating ${violation.property}`);
  let isFlaky = false;
  // Of a failure that is confirmed, a replay only has to show whether the steps go the same way.
  const wasConfirmed = isConfirmed(failure);
  const first = wasConfirmed ? { ...options, livenessTimeouts: 1 } : options;
  await reproduceRun(original.schedule, adaptOptions(first, violation), (run, replayer) => {
    isFlaky ||= findDifference(recordRun(original), recordRun(run)) !== null;
    if (!wasConfirmed) countReplay(failure, run);
    return isConfirmed(failure) || (replayer.cost > 5 * maxReplayCost && !isFlaky);
  });
  if (!isConfirmed(failure)) return;

  for (const shortPatience of violation.isStuck ? shrinkingPatiences : [livenessTimeouts.full]) {
    // If time is short, half of it is kept for the replays and for other failures.
    const hasty = { ...options, livenessTimeouts: shortPatience, limits: limits.share(0.5) };
    const small = await Replayer.use(adaptOptions(hasty, violation, true), (replayer) =>
      shrinkRun(original, replayer, {
        sizes: options.sizes,
        isFlaky: isFlaky || failure.replays.reproduced < failure.replays.count,
        onProgress: (steps) =>
          limits.progress.note(`shrinking ${violation.property}: ${steps} steps`),
      }),
    );
    if (await adoptIfRepeatable(failure, small, options)) return;
  }
}

function countReplay({ replays, run: original }: Failure, run: Run): void {
  replays.count += 1;
  if (run.violation?.key === original.violation!.key) replays.reproduced += 1;
}

/** Replays a shrunk run, and makes it the failure's own as soon as it has failed again. */
async function adoptIfRepeatable(
  failure: Failure,
  { run: small, isComplete }: { run: Run; isComplete: boolean },
  options: ReplayOptions,
): Promise<boolean> {
  const violation = violationOf(failure);
  // A run that was fully shrunk before stays so, unless this attempt has shown otherwise.
  const isShrunk =
    isComplete ||
    (failure.isShrunk && small.schedule.steps.length === failure.run.schedule.steps.length);
  const candidate = { ...failure, replays: { count: 0, reproduced: 0 } };

  // The candidate was found by a replay, unless that gave up early. So it is kept even if Ctrl-C ends the work now.
  const wasJudged = !violation.isStuck && !violation.death?.isHang;
  if (small !== failure.run && wasJudged && options.limits.isReached())
    Object.assign(failure, { run: small, replays: { count: 1, reproduced: 1 }, isShrunk });

  await reproduceRun(small.schedule, adaptOptions(options, violation), (run, replayer) => {
    countReplay(candidate, run);
    if (run.violation?.key === violation.key)
      Object.assign(failure, { run, replays: candidate.replays, isShrunk });
    return hasEnoughReplays(candidate.replays, replayer);
  });
  return isConfirmed(candidate);
}

export const hasEnoughReplays = ({ reproduced }: Failure["replays"], { cost }: Replayer): boolean =>
  reproduced > 0 && cost > maxReplayCost;

/** Repeats a schedule up to ten times, until `isDone` says that a run has shown enough. */
export function reproduceRun(
  schedule: Schedule,
  options: ReplayOptions,
  isDone: (run: Run, replayer: Replayer) => boolean,
): Promise<void> {
  return Replayer.use(options, async (replayer) => {
    for (let i = 0; i < maxReplays; i += 1) {
      const [run] = await replayer.replay([schedule]);
      if (isDone(run!, replayer)) return;
      if (options.isEachAlone) await replayer.renew();
    }
  });
}
