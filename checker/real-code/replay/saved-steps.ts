/**
 * Replays the steps of a saved run exactly as they were saved, against today's build of the library.
 *
 * Both `replay` and `--known` begin with this. They keep one pool for all of their files, because starting
 * an adapter can take a thousand times as long as replaying a shrunk run.
 */

import {
  livenessTimeouts,
  maySendAhead,
  replayRepeatedly,
} from "#checker/real-code/failures/investigate.ts";
import { createKeyPattern, matchesKey } from "#checker/real-code/failures/key-pattern.ts";
import type { Replayer } from "#checker/real-code/failures/replayer.ts";
import type { SavedRun } from "#checker/real-code/failures/saved-run.ts";
import { describeCommand } from "#checker/real-code/failures/shape.ts";
import type { AdapterOptions, AdapterPool } from "#checker/real-code/protocol/pool.ts";
import { optionalOps, type Hello } from "#checker/real-code/protocol/schema.ts";
import type { PropertyName } from "#checker/real-code/run/properties.ts";
import type { Run } from "#checker/real-code/run/run.ts";
import type { Schedule } from "#checker/real-code/run/schedule.ts";
import { UsageError } from "#traces/util/usage-error.ts";

export interface SavedStepsOptions extends AdapterOptions {
  readonly pool: AdapterPool;
  /** Today's response to the handshake. */
  readonly hello: Hello;
  readonly skip: readonly PropertyName[];
}

/**
 * Replays the steps until `isDone` returns true for a run, or `maxReplays` is reached.
 *
 * @throws LimitReachedError, or UsageError if a response is invalid or the adapter lacks a command.
 */
export async function replaySavedSteps(
  saved: SavedRun,
  options: SavedStepsOptions,
  isDone: (run: Run, replayer: Replayer) => boolean,
  maxReplays?: number,
): Promise<void> {
  const { hello, onTraffic } = options;
  rejectMissingOps(saved, hello);

  // The liveness check must request only what the original search had enabled.
  const ops = hello.ops?.filter((op) => saved.hello.ops?.includes(op)) ?? [];
  const replayOptions = {
    ...options,
    hello: { ...hello, ops },
    skip: [...saved.skip, ...options.skip],
    maxRounds: saved.maxRounds,
    livenessTimeouts: livenessTimeouts.full,
    // With `--verbose`, each response should appear right after its command.
    sendsAhead: saved.recovery !== undefined && !onTraffic && maySendAhead(hello),
    lanes: 1,
    jobs: 1,
  };
  await replayRepeatedly(toSchedule(saved), replayOptions, isDone, maxReplays);
}

/** Tests whether a replay has ended in the violation that was saved, and not in another one or in none. */
export function reproducesSavedFailure({ violation, steps }: Run, saved: SavedRun): boolean {
  if (violation === undefined || !matchesKey(createKeyPattern(saved), violation.key)) return false;
  if (saved.property !== "NoPanic") return true;
  return describeCommand(steps.at(-1)) === describeCommand(saved.steps.at(-1));
}

function rejectMissingOps({ steps, recovery }: SavedRun, { ops }: Hello): void {
  const used: string[] = [...steps, ...(recovery?.steps ?? [])].map(({ op }) => op);
  used.push(...(recovery?.tasks ?? []));
  // We can break a connection without telling the adapter.
  const missing = optionalOps.find(
    (op) => op !== "disconnect" && used.includes(op) && !ops?.includes(op),
  );
  if (missing !== undefined)
    throw new UsageError(
      `the run needs the command "${missing}", which this adapter does not list.`,
    );
}

function toSchedule({ setup: { note, ...setup }, steps, recovery }: SavedRun): Schedule {
  return {
    setup,
    steps: steps.map(({ outcomes, ...step }) => step),
    recovery: recovery && { seed: recovery.seed, down: recovery.down, tasks: recovery.tasks },
  };
}
