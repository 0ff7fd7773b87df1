/**
 * Relates the model's ticks to the timestamps of the logs.
 *
 * A running member ticks periodically, but the time of its *first tick* is unknown, and is so again
 * after each restart or pause. It writes timestamps from a clock with an unknown offset. Every
 * step bounds the difference between the current time and one of these unknowns. For example, with
 * ticks of 100 ms, a member's fourth tick prints a line that is stamped 10:00:02:
 *
 *     300 <= now - firstTick <= 300 + tolerance
 *     10:00:02.000 - tolerance <= now - clockZero <= 10:00:02.999
 *
 * The set of all solutions is called a *zone*, and is kept in a {@link DifferenceBoundMatrix}. A step is
 * possible if the zone stays non-empty. All times are integer milliseconds.
 *
 * `zone.constrain(x, y, min, max)` adds `min <= x - y <= max`, and returns false if that empties the zone.
 * `zone.min(x, y)` and `zone.max(x, y)` return the bounds on `x - y`.
 */

import { DifferenceBoundMatrix } from "./clock-zone.ts";
import type { SegmentMember, LineReference, LogSegment, MemberIndex } from "./segments.ts";
import type { LogLineToReproduce } from "./expected-lines.ts";
import {
  computeLineTiming,
  readWindow,
  type LineTiming,
  type TimeoutRange,
  type TimeWindow,
  type TimingAssumptions,
} from "./line-windows.ts";

/** The number of a variable in a zone. The kinds below come first. Each start or resumption adds a first tick. */
type Variable = number;

/** The time at which the execution starts. */
const start: Variable = 0;
/** The time of the latest step. */
const now: Variable = 1;
/** The time at which a member's clock reads zero. */
const clockZero = (member: MemberIndex): Variable => 2 + member;

/** The timing of an execution so far. The arrays are indexed by member. */
export interface ExecutionTime {
  readonly zone: DifferenceBoundMatrix;
  /** The variable for the member's first tick, or null if it is down or paused. */
  readonly firstTicks: readonly (Variable | null)[];
  /** The number of ticks since the member started or resumed. */
  readonly ticks: readonly number[];
  /** The number of lines matched. */
  readonly cursors: readonly number[];
  /** The lower bounds on the time of the latest step, from which `solve` works out that time. */
  readonly notBefore: readonly LowerBound[];
}

/** States that `now - after >= ms`. */
type LowerBound = readonly [after: Variable, ms: number];

/** An execution starts `leadTicks` ticks before a member logs `line`. */
export interface SegmentOrigin {
  readonly member: MemberIndex;
  readonly line: LogLineToReproduce;
  readonly leadTicks: number;
}

/** Constrains the times of an execution's steps by the tick interval and the log timestamps. */
export class SegmentTimingConstraints {
  readonly toleranceMs: number;
  readonly #members: readonly SegmentMember[];
  readonly #assumptions: TimingAssumptions;
  readonly #tickMs: number;
  readonly #lineTimings: readonly LineTiming[];

  constructor({ members }: LogSegment, assumptions: TimingAssumptions) {
    this.toleranceMs = assumptions.toleranceMs;
    this.#members = members;
    this.#assumptions = assumptions;
    this.#tickMs = assumptions.tickMs;
    this.#lineTimings = members.map(({ lines }, i) =>
      computeLineTiming(lines ?? [], assumptions.electionTicks[i]!, assumptions),
    );
  }

  /** Returns the timing before the first step. */
  begin(origin: SegmentOrigin, isUpAndUnpaused: readonly boolean[]): ExecutionTime {
    const zone = DifferenceBoundMatrix.unconstrained(clockZero(this.#members.length));
    zone.constrain(now, start, 0, 0);
    this.#relateClocks(zone);

    // A start at the line itself may be anywhere in its window. An earlier start can simply be fixed.
    const [earliestMs, latestMs] = readWindow(origin.line, this.#assumptions);
    const startMs = earliestMs - origin.leadTicks * this.#tickMs;
    const latestStartMs = origin.leadTicks === 0 ? latestMs : startMs;
    if (origin.line.line.timestamp !== null)
      zone.constrain(start, clockZero(origin.member), startMs, latestStartMs);

    const zeros = this.#members.map(() => 0);
    const firstTicks = this.#members.map(() => null);
    let time: ExecutionTime = { zone, firstTicks, ticks: zeros, cursors: zeros, notBefore: [] };
    for (const member of this.#members.keys()) {
      if (isUpAndUnpaused[member]) time = this.startTicking(time, member);
    }
    return { ...time, notBefore: [] };
  }

  /**
   * Returns the timing after a step in which a member prints its next `printed` lines, or null if
   * there is no time at which the step can happen.
   */
  step(
    time: ExecutionTime,
    member: MemberIndex,
    isTick: boolean,
    printed: number,
  ): ExecutionTime | null {
    const [cursor, ticksTaken] = [time.cursors[member]!, time.ticks[member]!];
    const windows = this.#lineTimings[member]!.windows.slice(cursor, cursor + printed);
    const notBefore = windows.map(([earliestMs]): LowerBound => [clockZero(member), earliestMs]);
    if (isTick) notBefore.push([time.firstTicks[member]!, ticksTaken * this.#tickMs]);

    const zone = this.#advance(time, notBefore);
    if (zone === null) return null;
    for (const [, latestMs] of windows) {
      if (!zone.constrain(now, clockZero(member), -Infinity, latestMs)) return null;
    }

    const ticks = isTick ? time.ticks.with(member, ticksTaken + 1) : time.ticks;
    const cursors = time.cursors.with(member, cursor + printed);
    return { zone, firstTicks: time.firstTicks, ticks, cursors, notBefore };
  }

  /** Lets time pass until `ticks` ticks before a line. Returns null if another step is due first. */
  waitFor(time: ExecutionTime, line: LineReference, ticks: number): ExecutionTime | null {
    const [earliestMs] = this.#windowOf(line);
    const notBefore: LowerBound[] = [[clockZero(line.member), earliestMs - ticks * this.#tickMs]];
    const zone = this.#advance(time, notBefore);
    return zone === null ? null : { ...time, zone, notBefore };
  }

  /** Returns the timing in which a member starts or resumes in the latest step. */
  startTicking(time: ExecutionTime, member: MemberIndex): ExecutionTime {
    const { assumesPreciseClocks } = this.#assumptions;
    const firstTick = time.zone.size;
    const zone = time.zone.withVariable();

    // The first tick comes within one interval. If it is read from a timestamp, it may be late by the
    // tolerance.
    const maxWaitMs = this.#tickMs + (assumesPreciseClocks ? this.toleranceMs : 0);
    zone.constrain(firstTick, now, 0, maxWaitMs);
    const loggedTickMs = assumesPreciseClocks
      ? this.#findLoggedTickMs(member, time.cursors[member]!)
      : null;
    if (loggedTickMs !== null)
      this.#alignFirstTick(zone, firstTick, clockZero(member), loggedTickMs, maxWaitMs);

    return {
      zone,
      firstTicks: time.firstTicks.with(member, firstTick),
      ticks: time.ticks.with(member, 0),
      cursors: time.cursors,
      notBefore: [...time.notBefore, [firstTick, -maxWaitMs]],
    };
  }

  stopTicking(time: ExecutionTime, member: MemberIndex): ExecutionTime {
    return { ...time, firstTicks: time.firstTicks.with(member, null), notBefore: [] };
  }

  /**
   * Returns the fewest and the most times that a member can tick before a line is printed, counting a
   * tick that prints it. A member that is not running is counted as if it started now.
   *
   * @param line - A line of any member. By default, it is this member's next.
   */
  countTicksUntil(
    { zone, firstTicks, ticks, cursors }: ExecutionTime,
    member: MemberIndex,
    line: LineReference = { member, index: cursors[member]! },
  ): { fewest: number; most: number } {
    const [earliestMs, latestMs] = this.#windowOf(line);
    const clock = clockZero(line.member);
    const firstTick = firstTicks[member] ?? now;
    const ticksTaken = firstTicks[member] === null ? 0 : ticks[member]!;

    // These are the times from the member's first tick to the line.
    const shortestMs = earliestMs - this.toleranceMs - zone.max(firstTick, clock);
    const longestMs = latestMs - zone.min(firstTick, clock);
    return {
      fewest: Math.ceil(shortestMs / this.#tickMs) - ticksTaken,
      most: Math.floor(longestMs / this.#tickMs) + 1 - ticksTaken,
    };
  }

  /** Returns the range of the random timeout that may expire in a member's next line, in ticks. */
  boundTimeout({ cursors }: ExecutionTime, member: MemberIndex): TimeoutRange {
    const electionTick = this.#assumptions.electionTicks[member]!;
    const narrowed = this.#lineTimings[member]!.timeouts.get(cursors[member]!);
    return narrowed ?? { min: electionTick, max: 2 * electionTick - 1 };
  }

  /** Returns the least time that has passed since the start. */
  getElapsedMs({ zone }: ExecutionTime): number {
    return zone.min(now, start);
  }

  /** Returns the latest time since the start at which a running member's next tick is due. */
  getNextTickMs({ zone, firstTicks, ticks }: ExecutionTime, member: MemberIndex): number {
    return zone.max(firstTicks[member]!, start) + ticks[member]! * this.#tickMs;
  }

  /**
   * Picks one solution from an execution's final zone.
   *
   * @returns The time of each step relative to the start, and the initial clock reading of each
   *   member whose log has timestamps.
   */
  solve(
    final: ExecutionTime,
    steps: readonly Pick<ExecutionTime, "notBefore">[],
  ): { stepTimesMs: number[]; clockStartMs: Record<string, number> } {
    const zone = final.zone.clone();
    const clockStartMs = this.#fixClocks(zone);
    for (let firstTick = clockZero(this.#members.length); firstTick < zone.size; firstTick += 1)
      zone.fix(firstTick, start, findMiddle(zone, firstTick));

    // With the unknowns fixed, taking every step as early as possible meets all deadlines.
    let timeMs = 0;
    const stepTimesMs = steps.map(({ notBefore }) => {
      for (const [after, ms] of notBefore) timeMs = Math.max(timeMs, zone.min(after, start) + ms);
      return timeMs;
    });
    return { stepTimesMs, clockStartMs };
  }

  /** Fixes the first clock in the middle of its range, and the others close to their estimated offsets. */
  #fixClocks(zone: DifferenceBoundMatrix): Record<string, number> {
    const readings: [string, number][] = [];
    let referenceZeroMs: number | undefined;
    for (const [member, { name, lines }] of this.#members.entries()) {
      const middleMs = findMiddle(zone, clockZero(member));
      const hasTimestamps = lines?.some(({ line }) => line.timestamp !== null) === true;
      if (!hasTimestamps || !Number.isFinite(middleMs)) continue;

      const { estimateMs } = this.#assumeOffset(member);
      referenceZeroMs ??= middleMs - estimateMs;
      zone.fix(clockZero(member), start, referenceZeroMs + estimateMs);
      readings.push([name, zone.min(start, clockZero(member))]);
    }
    return Object.fromEntries(readings);
  }

  /** Lets time pass, but not beyond the deadline of any member's next tick or next line. */
  #advance(
    { zone: before, firstTicks, ticks, cursors }: ExecutionTime,
    notBefore: readonly LowerBound[],
  ): DifferenceBoundMatrix | null {
    const zone = before.clone();
    zone.advance(now);
    for (const [member, firstTick] of firstTicks.entries()) {
      const tickDeadlineMs = ticks[member]! * this.#tickMs + this.toleranceMs;
      if (firstTick !== null && !zone.constrain(now, firstTick, -Infinity, tickDeadlineMs))
        return null;

      const nextLine = this.#lineTimings[member]!.windows[cursors[member]!];
      if (nextLine && !zone.constrain(now, clockZero(member), -Infinity, nextLine[1])) return null;
    }
    const isPossible = notBefore.every(([after, ms]) => zone.constrain(now, after, ms, Infinity));
    return isPossible ? zone : null;
  }

  #windowOf({ member, index }: LineReference): TimeWindow {
    return this.#lineTimings[member]!.windows[index]!;
  }

  /** Bounds the offset between each two clocks. */
  #relateClocks(zone: DifferenceBoundMatrix): void {
    const offsets = this.#members.map((_, member) => this.#assumeOffset(member));
    for (const [i, offset] of offsets.entries()) {
      for (const [j, peer] of offsets.slice(0, i).entries()) {
        const offsetMs = offset.estimateMs - peer.estimateMs;
        const uncertaintyMs = offset.errorMs + peer.errorMs;
        // An offset counts as exact if the tolerance covers its uncertainty. This keeps zones few.
        const errorMs = uncertaintyMs <= this.toleranceMs ? 0 : uncertaintyMs;
        zone.constrain(clockZero(i), clockZero(j), offsetMs - errorMs, offsetMs + errorMs);
      }
    }
  }

  #assumeOffset(member: MemberIndex): SegmentMember["clockOffset"] {
    const offset = this.#members[member]!.clockOffset;
    if (!this.#assumptions.assumesPreciseClocks) return offset;
    const mayAgree = Math.abs(offset.estimateMs) <= offset.errorMs;
    return { estimateMs: mayAgree ? 0 : offset.estimateMs, errorMs: 0 };
  }

  /**
   * Puts a first tick a whole number of intervals before a later tick whose time is logged. With ticks of
   * 100 ms, a timeout at 10:00:03.742 and a start at about 10:00:00, the first tick was at 10:00:00.042.
   */
  #alignFirstTick(
    zone: DifferenceBoundMatrix,
    firstTick: Variable,
    clock: Variable,
    loggedTickMs: number,
    maxWaitMs: number,
  ): void {
    // If the start is known only vaguely, several ticks of that series could be the first.
    const [earliestMs, latestMs] = [zone.min(firstTick, clock), zone.max(firstTick, clock)];
    const isStartPrecise = latestMs - earliestMs < 2 * maxWaitMs;
    if (!isStartPrecise) return;

    // The logged time may be late by the tolerance. At least half of that range must be possible.
    const ticksBefore = Math.floor(
      (loggedTickMs - earliestMs - this.toleranceMs / 2) / this.#tickMs,
    );
    const firstTickMs = loggedTickMs - ticksBefore * this.#tickMs;
    zone.constrain(firstTick, clock, firstTickMs - this.toleranceMs, firstTickMs);
  }

  /** Returns the time of a later tick of a member's current process, if a line shows it exactly. */
  #findLoggedTickMs(member: MemberIndex, cursor: number): number | null {
    const { lines, restartLines } = this.#members[member]!;
    if (lines === null) return null;
    // The first timeout of a process may come from the tick advance, which is not periodic.
    const mayHaveJustStarted = cursor > 0 || restartLines.length > 0;

    for (let index = cursor; index < lines.length; index += 1) {
      const { kind, line, restart } = lines[index]!;
      if (restart !== undefined) break;
      if (index === cursor && mayHaveJustStarted) continue;

      const isTimeout =
        kind === "startingElection" && lines[index - 1]?.kind !== "startedElectionForTransfer";
      const isTick = isTimeout || kind === "quorumNotActive";
      if (isTick && line.timestamp !== null && line.timestamp.resolutionMs <= 1)
        return Math.floor(line.timestamp.ms);
    }
    return null;
  }
}

/** Returns the middle of a variable's range, relative to the start. It is not finite if that is open. */
const findMiddle = (zone: DifferenceBoundMatrix, variable: Variable): number =>
  Math.round((zone.min(variable, start) + zone.max(variable, start)) / 2);
