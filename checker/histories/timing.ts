/**
 * Relates the model's ticks to the timestamps of the logs.
 *
 * Each member ticks periodically with an unknown phase, and writes timestamps from a clock with an
 * unknown constant offset. Every tick and every matched line bounds the difference between the
 * current time and one of these unknowns. The set of all solutions of these constraints is called a
 * zone, and is represented by a {@link DifferenceBoundMatrix}. All times are integer milliseconds.
 */

import type { LogLineToReproduce } from "./expected-lines.ts";
import type { LogEpisode } from "./episodes.ts";
import { DifferenceBoundMatrix } from "./clock-zone.ts";

/**
 * The variable for the start time of the episode. An episode is the part of the logs that is being
 * matched (see episodes.ts).
 */
const start = 0;
/** The variable for the time of the latest step. */
const now = 1;
/** The variable for the time of a member's first tick. */
const firstTick = (member: number): number => 2 + 2 * member;
/** The variable for the time at which a member's clock reads zero. */
const clockZero = (member: number): number => 3 + 2 * member;

/** The progress of an execution. Both arrays are indexed by member. */
export interface EpisodeMatchProgress {
  /** The number of ticks so far. */
  readonly ticks: readonly number[];
  /** The number of lines matched so far. */
  readonly cursors: readonly number[];
}

/** Constrains the times of an execution's steps by the tick interval and the log timestamps. */
export class EpisodeTimingConstraints {
  /** The maximum delay with which a busy server may process a tick or write a line. */
  readonly toleranceMs: number;
  private readonly members: LogEpisode["members"];
  private readonly tickMs: number;

  constructor({ members }: LogEpisode, tickMs: number) {
    this.members = members;
    this.tickMs = tickMs;
    this.toleranceMs = Math.max(25, Math.round(tickMs / 6));
  }

  /**
   * Returns the zone before the first step. If a restart begins the episode, the execution starts
   * at most `startupMs` after it.
   */
  initialZone(startupMs: number): DifferenceBoundMatrix {
    const zone = DifferenceBoundMatrix.unconstrained(2 + 2 * this.members.length);
    zone.constrain(now, start, 0, 0);
    for (const [i, { clockOffset, restartLines }] of this.members.entries()) {
      zone.constrain(firstTick(i), start, 0, this.tickMs);
      for (const [j, peer] of this.members.slice(0, i).entries()) {
        const offsetMs = clockOffset.estimateMs - peer.clockOffset.estimateMs;
        const uncertaintyMs = clockOffset.errorMs + peer.clockOffset.errorMs;
        // Treat the offset as exact if the jitter tolerance already covers its uncertainty. This
        // keeps the number of zones low.
        const errorMs = uncertaintyMs <= this.toleranceMs ? 0 : uncertaintyMs;
        zone.constrain(clockZero(i), clockZero(j), offsetMs - errorMs, offsetMs + errorMs);
      }
      const [earliest, latest] = this.timeWindowOf(restartLines.at(-1));
      zone.constrain(start, clockZero(i), earliest, latest + startupMs);
    }
    return zone;
  }

  /**
   * Returns the zone after a step, or null if there is no time at which the step can happen.
   *
   * @param isRunning - Whether a member, given by index, was running before the step.
   */
  step(
    zone: DifferenceBoundMatrix,
    before: EpisodeMatchProgress,
    after: EpisodeMatchProgress,
    isRunning: (member: number) => boolean,
  ): DifferenceBoundMatrix | null {
    const next = zone.clone();
    next.advance(now);
    for (const [i, { lines }] of this.members.entries()) {
      // The step cannot happen after the deadline of any member's next tick or next line.
      const dueMs = before.ticks[i]! * this.tickMs;
      const minMs = after.ticks[i] === before.ticks[i] ? -Infinity : dueMs;
      if (isRunning(i) && !next.constrain(now, firstTick(i), minMs, dueMs + this.toleranceMs))
        return null;
      for (let line = before.cursors[i]!; line <= after.cursors[i]!; line += 1) {
        const [earliest, latest] = this.timeWindowOf(lines?.[line]);
        const isPrinted = line < after.cursors[i]!;
        if (!next.constrain(now, clockZero(i), isPrinted ? earliest : -Infinity, latest))
          return null;
      }
    }
    return next;
  }

  /**
   * Picks one solution from an execution's final zone, keeping the clock offsets close to their
   * estimates.
   *
   * @param positions - The progress at the start and after each step.
   * @returns The time of each step relative to the start, and the initial clock reading of each
   *   member whose log has timestamps.
   */
  solve(
    finalZone: DifferenceBoundMatrix,
    positions: readonly EpisodeMatchProgress[],
  ): { stepTimesMs: number[]; clockStartMs: Record<string, number> } {
    const zone = finalZone.clone();
    const middle = (variable: number): number =>
      Math.round((zone.max(variable, start) - zone.max(start, variable)) / 2);

    const clocks: [string, number][] = [];
    let referenceZero: number | undefined;
    for (const [i, { name, lines, clockOffset }] of this.members.entries()) {
      if (
        !lines?.some(({ line }) => line.timestamp !== null) ||
        !Number.isFinite(middle(clockZero(i)))
      )
        continue;
      referenceZero ??= middle(clockZero(i)) - clockOffset.estimateMs;
      clocks.push([
        name,
        0 - zone.fix(clockZero(i), start, referenceZero + clockOffset.estimateMs),
      ]);
    }
    const phases = this.members.map((_, i) => zone.fix(firstTick(i), start, middle(firstTick(i))));

    // With the unknowns fixed, taking every step as early as possible meets all deadlines.
    let timeMs = 0;
    const stepTimesMs = positions.slice(1).map((after, step) => {
      const before = positions[step]!;
      for (const [i, { lines }] of this.members.entries()) {
        if (after.ticks[i] !== before.ticks[i])
          timeMs = Math.max(timeMs, phases[i]! + before.ticks[i]! * this.tickMs);
        for (const line of lines?.slice(before.cursors[i], after.cursors[i]) ?? []) {
          timeMs = Math.max(timeMs, this.timeWindowOf(line)[0] - zone.max(start, clockZero(i)));
        }
      }
      return timeMs;
    });
    return { stepTimesMs, clockStartMs: Object.fromEntries(clocks) };
  }

  /**
   * Returns the interval, on the member's local clock, in which the step that printed a line may
   * have happened.
   */
  private timeWindowOf(
    expected: LogLineToReproduce | undefined,
  ): [earliest: number, latest: number] {
    const timestamp = expected?.line.timestamp ?? null;
    if (timestamp === null) return [-Infinity, Infinity];
    const ms = Math.floor(timestamp.ms);
    return [ms - this.toleranceMs, ms + Math.ceil(timestamp.resolutionMs) - 1];
  }
}
