/**
 * Relates the model's ticks to the timestamps of the logs.
 *
 * A running member ticks periodically, with an unknown phase that changes when it restarts or
 * resumes. It writes timestamps from a clock with an unknown constant offset. Every tick and every
 * matched line bounds the difference between the current time and one of these unknowns. The set of
 * all solutions of these constraints is called a zone, and is represented by a
 * {@link DifferenceBoundMatrix}. All times are integer milliseconds.
 */

import type { LogLineToReproduce } from "./expected-lines.ts";
import type { LogEpisode } from "./episodes.ts";
import { DifferenceBoundMatrix } from "./clock-zone.ts";

/** The variable for the start time of the episode. */
const start = 0;
/** The variable for the time of the latest step. */
const now = 1;
/** The variable for the time at which a member's clock reads zero. */
const clockZero = (member: number): number => 2 + member;

/** The timing of an execution so far. The arrays are indexed by member. */
export interface ExecutionTime {
  readonly zone: DifferenceBoundMatrix;
  /** The variable for the time of the member's first tick, or null if it is down or paused. */
  readonly phases: readonly (number | null)[];
  /** The number of ticks since the member started or resumed. */
  readonly ticks: readonly number[];
  /** The number of lines matched. */
  readonly cursors: readonly number[];
  /** The lower bounds on the time of the latest step, each relative to a variable. */
  readonly notBefore: readonly (readonly [variable: number, ms: number])[];
}

/** A line of a member's log, given by the index of the member and the index of the line. */
export interface LineReference {
  readonly member: number;
  readonly index: number;
}

type TimeWindow = readonly [earliestMs: number, latestMs: number];

interface TimeoutRange {
  readonly min: number;
  readonly max: number;
}

export interface TimingAssumptions {
  readonly tickMs: number;
  /** The maximum delay with which a server may process a tick or write a line. */
  readonly toleranceMs: number;
  /** The election timeout of each member. */
  readonly electionTicks: readonly number[];
  /**
   * Whether the clocks are taken to agree unless the logs show otherwise, and the phase of a
   * member's ticks is read from its first timeout. That is usually true, and makes predictions exact.
   */
  readonly isPunctual: boolean;
}

/** Constrains the times of an execution's steps by the tick interval and the log timestamps. */
export class EpisodeTimingConstraints {
  private readonly members: LogEpisode["members"];
  private readonly assumptions: TimingAssumptions;
  private readonly tickMs: number;
  readonly toleranceMs: number;
  /** For each line, when on its member's clock the step that printed it may have happened. */
  private readonly windows: readonly (readonly TimeWindow[])[];
  /** For the lines that begin repeated pre-votes, the random timeouts that fit their intervals. */
  private readonly timeouts: readonly (readonly (TimeoutRange | undefined)[])[];

  constructor({ members }: LogEpisode, assumptions: TimingAssumptions) {
    this.members = members;
    this.assumptions = assumptions;
    this.tickMs = assumptions.tickMs;
    this.toleranceMs = assumptions.toleranceMs;
    const windows = members.map(({ lines }) => (lines ?? []).map((line) => this.readWindow(line)));
    this.timeouts = members.map(({ lines }, i) =>
      this.narrowTimeouts(lines ?? [], windows[i]!, assumptions.electionTicks[i]!),
    );
    this.windows = windows;
  }

  /**
   * Returns the timing before the first step.
   *
   * @param origin - The execution starts `leadTicks` ticks before a member logs `line`.
   */
  begin(
    origin: { member: number; line: LogLineToReproduce; leadTicks: number },
    isRunning: readonly boolean[],
  ): ExecutionTime {
    const zone = DifferenceBoundMatrix.unconstrained(2 + this.members.length);
    zone.constrain(now, start, 0, 0);
    const offsets = this.members.map((_, i) => this.assumeOffset(i));
    for (const [i, offset] of offsets.entries()) {
      for (const [j, peer] of offsets.slice(0, i).entries()) {
        const offsetMs = offset.estimateMs - peer.estimateMs;
        const uncertaintyMs = offset.errorMs + peer.errorMs;
        // Treat the offset as exact if the jitter tolerance already covers its uncertainty. This
        // keeps the number of zones low.
        const errorMs = uncertaintyMs <= this.toleranceMs ? 0 : uncertaintyMs;
        zone.constrain(clockZero(i), clockZero(j), offsetMs - errorMs, offsetMs + errorMs);
      }
    }
    const [earliest, latest] = this.readWindow(origin.line);
    const startMs = earliest - origin.leadTicks * this.tickMs;
    const latestStartMs = origin.leadTicks === 0 ? latest : startMs;
    if (Number.isFinite(startMs))
      zone.constrain(start, clockZero(origin.member), startMs, latestStartMs);
    const zeros = this.members.map(() => 0);
    const phases = this.members.map(() => null);
    let time: ExecutionTime = { zone, phases, ticks: zeros, cursors: zeros, notBefore: [] };
    for (const i of this.members.keys()) if (isRunning[i]) time = this.startTicking(time, i);
    return { ...time, notBefore: [] };
  }

  /**
   * Returns the timing after a step in which member `i` prints its next `printed` lines, or null if
   * there is no time at which the step can happen.
   */
  step(time: ExecutionTime, i: number, isTick: boolean, printed: number): ExecutionTime | null {
    const cursor = time.cursors[i]!;
    const windows = this.windows[i]!.slice(cursor, cursor + printed);
    const notBefore = windows.map(([earliest]): [number, number] => [clockZero(i), earliest]);
    if (isTick) notBefore.push([time.phases[i]!, time.ticks[i]! * this.tickMs]);
    const zone = this.advance(time, notBefore);
    if (zone === null) return null;
    if (!windows.every(([, latest]) => zone.constrain(now, clockZero(i), -Infinity, latest)))
      return null;
    const ticks = isTick ? time.ticks.with(i, time.ticks[i]! + 1) : time.ticks;
    return { ...time, zone, ticks, cursors: time.cursors.with(i, cursor + printed), notBefore };
  }

  /** Lets time pass until `ticks` ticks before a line. Returns null if another step is due first. */
  waitFor(time: ExecutionTime, line: LineReference, ticks: number): ExecutionTime | null {
    const earliest = this.windows[line.member]![line.index]![0] - ticks * this.tickMs;
    const notBefore = [[clockZero(line.member), earliest] as const];
    const zone = this.advance(time, notBefore);
    return zone === null ? null : { ...time, zone, notBefore };
  }

  /** Returns the timing in which a member starts or resumes in the latest step. */
  startTicking(time: ExecutionTime, i: number): ExecutionTime {
    const [zone, phase] = [time.zone.withVariable(), time.zone.size];
    const maxWaitMs = this.tickMs + (this.assumptions.isPunctual ? this.toleranceMs : 0);
    zone.constrain(phase, now, 0, maxWaitMs);
    const tickMs = this.findLoggedTickMs(i, time.cursors[i]!);
    const [lowMs, highMs] = [-zone.max(clockZero(i), phase), zone.max(phase, clockZero(i))];
    if (tickMs !== null && highMs - lowMs < 2 * maxWaitMs) {
      const firstMs =
        tickMs - Math.floor((tickMs - lowMs - this.toleranceMs / 2) / this.tickMs) * this.tickMs;
      zone.constrain(phase, clockZero(i), firstMs - this.toleranceMs, firstMs);
    }
    return {
      ...time,
      zone,
      phases: time.phases.with(i, phase),
      ticks: time.ticks.with(i, 0),
      notBefore: [...time.notBefore, [phase, -maxWaitMs]],
    };
  }

  stopTicking(time: ExecutionTime, i: number): ExecutionTime {
    return { ...time, phases: time.phases.with(i, null), notBefore: [] };
  }

  /**
   * Returns the fewest and the most times that member `i` can tick before a line is printed,
   * counting a tick that prints it. A member that is not running is counted as if it started now.
   * The line is by default the member's next.
   */
  countTicksUntil(
    { zone, phases, ticks, cursors }: ExecutionTime,
    i: number,
    line: LineReference = { member: i, index: cursors[i]! },
  ): { fewest: number; most: number } {
    const [earliest, latest] = this.windows[line.member]![line.index]!;
    const [phase, clock] = [phases[i] ?? now, clockZero(line.member)];
    const taken = phase === now ? 0 : ticks[i]!;
    const shortestMs = earliest - this.toleranceMs - zone.max(phase, clock);
    return {
      fewest: Math.ceil(shortestMs / this.tickMs) - taken,
      most: Math.floor((latest + zone.max(clock, phase)) / this.tickMs) + 1 - taken,
    };
  }

  /** Returns the range of the random timeout that may expire in a member's next line, in ticks. */
  boundTimeout({ cursors }: ExecutionTime, i: number): TimeoutRange {
    const electionTick = this.assumptions.electionTicks[i]!;
    return this.timeouts[i]![cursors[i]!] ?? { min: electionTick, max: 2 * electionTick - 1 };
  }

  /** Returns the least time that has passed since the start. */
  getElapsedMs = ({ zone }: ExecutionTime): number => 0 - zone.max(start, now);

  /** Returns the latest time since the start at which a running member's next tick is due. */
  getNextTickMs = ({ zone, phases, ticks }: ExecutionTime, i: number): number =>
    zone.max(phases[i]!, start) + ticks[i]! * this.tickMs;

  /**
   * Picks one solution from an execution's final zone, keeping the clock offsets close to their
   * estimates.
   *
   * @returns The time of each step relative to the start, and the initial clock reading of each
   *   member whose log has timestamps.
   */
  solve(
    final: ExecutionTime,
    steps: readonly Pick<ExecutionTime, "notBefore">[],
  ): { stepTimesMs: number[]; clockStartMs: Record<string, number> } {
    const zone = final.zone.clone();
    const middle = (variable: number): number =>
      Math.round((zone.max(variable, start) - zone.max(start, variable)) / 2);

    const clocks: [string, number][] = [];
    let referenceZero: number | undefined;
    for (const [i, { name, lines }] of this.members.entries()) {
      const hasTimestamps = lines?.some(({ line }) => line.timestamp !== null) === true;
      if (!hasTimestamps || !Number.isFinite(middle(clockZero(i)))) continue;
      const { estimateMs } = this.assumeOffset(i);
      referenceZero ??= middle(clockZero(i)) - estimateMs;
      clocks.push([name, 0 - zone.fix(clockZero(i), start, referenceZero + estimateMs)]);
    }
    for (let phase = clockZero(this.members.length); phase < zone.size; phase += 1)
      zone.fix(phase, start, middle(phase));

    // With the unknowns fixed, taking every step as early as possible meets all deadlines.
    let timeMs = 0;
    const stepTimesMs = steps.map(({ notBefore }) => {
      for (const [variable, ms] of notBefore)
        timeMs = Math.max(timeMs, ms - zone.max(start, variable));
      return timeMs;
    });
    return { stepTimesMs, clockStartMs: Object.fromEntries(clocks) };
  }

  /** Lets time pass, but not beyond the deadline of any member's next tick or next line. */
  private advance(
    { zone: before, phases, ticks, cursors }: ExecutionTime,
    notBefore: ExecutionTime["notBefore"],
  ): DifferenceBoundMatrix | null {
    const zone = before.clone();
    zone.advance(now);
    for (const [i, phase] of phases.entries()) {
      const tickDeadline = ticks[i]! * this.tickMs + this.toleranceMs;
      if (phase !== null && !zone.constrain(now, phase, -Infinity, tickDeadline)) return null;
      const lineDeadline = this.windows[i]![cursors[i]!]?.[1] ?? Infinity;
      if (!zone.constrain(now, clockZero(i), -Infinity, lineDeadline)) return null;
    }
    return notBefore.every(([variable, ms]) => zone.constrain(now, variable, ms, Infinity))
      ? zone
      : null;
  }

  private assumeOffset(i: number): { estimateMs: number; errorMs: number } {
    const offset = this.members[i]!.clockOffset;
    if (!this.assumptions.isPunctual) return offset;
    const mayAgree = Math.abs(offset.estimateMs) <= offset.errorMs;
    return { estimateMs: mayAgree ? 0 : offset.estimateMs, errorMs: 0 };
  }

  /** Returns the time of a later tick of a member's current process, if a line shows it exactly. */
  private findLoggedTickMs(i: number, cursor: number): number | null {
    const lines = this.members[i]!.lines ?? [];
    if (!this.assumptions.isPunctual) return null;
    for (const [index, { kind, line, restart }] of lines.entries()) {
      if (index < cursor) continue;
      if (restart !== undefined) break;
      const isTimeout =
        kind === "startingElection" && lines[index - 1]?.kind !== "startedElectionForTransfer";
      if (!isTimeout && kind !== "quorumNotActive") continue;
      // The first timeout of a process may come from the tick advance, which is not periodic.
      const isFirst = index === cursor && (cursor > 0 || this.members[i]!.restartLines.length > 0);
      if (!isFirst && line.timestamp !== null && line.timestamp.resolutionMs <= 1)
        return Math.floor(line.timestamp.ms);
    }
    return null;
  }

  /**
   * Narrows the windows of a member's timeouts by those of the timeouts that follow. The interval is
   * a random timeout, which a campaign draws anew and a pre-vote keeps.
   */
  private narrowTimeouts(
    lines: readonly LogLineToReproduce[],
    windows: TimeWindow[],
    electionTick: number,
  ): TimeoutRange[] {
    const { tickMs, toleranceMs } = this;
    const values = Array.from({ length: electionTick }, (_, extra) => electionTick + extra);
    const ranges: TimeoutRange[] = [];
    /** For each value of the random timeout, the window of the next timeout. */
    let next: (TimeWindow | null)[] | null = null;
    let isRedrawn = false;
    for (const [index, { kind }] of [...lines.entries()].reverse()) {
      const isStepDown = lines[index - 1]?.kind === "quorumNotActive";
      if (resetKinds.has(kind) && lines[index]!.fields.type !== "MsgPreVote" && !isStepDown)
        next = null;
      if (kind === "becameCandidate") {
        isRedrawn = true;
        // The timer was reset when the pre-vote succeeded, not when it began.
        if (lines[index - 1]?.kind !== "startingElection") next = null;
      }
      if (kind !== "startingElection" && kind !== "quorumNotActive") continue;
      const own = windows[index]!;
      const fitting: (TimeWindow | null)[] = values.map((ticks, k) => {
        const later = next?.[k];
        if (!later) return next === null ? own : null;
        const earliest = Math.max(own[0], later[0] - ticks * tickMs);
        const latest = Math.min(own[1], later[1] - ticks * tickMs);
        return earliest <= latest ? [earliest, latest] : null;
      });
      const possible = fitting.filter((window) => window !== null);
      let hull = own;
      if (possible.length > 0) {
        hull = [Math.min(...possible.flat()), Math.max(...possible.flat())];
        windows[index] = [hull[0], Math.min(own[1], hull[1] + toleranceMs)];
      }
      const isKept: boolean = !isRedrawn && possible.length > 0;
      const kept = values.filter((_, k) => fitting[k] !== null);
      if (isKept) ranges[index] = { min: kept[0]!, max: kept.at(-1)! };
      next = isKept ? fitting : values.map(() => hull);
      if (kind === "quorumNotActive") next = null;
      isRedrawn = false;
    }
    return ranges;
  }

  private readWindow({ line, notBeforeMs = -Infinity }: LogLineToReproduce): TimeWindow {
    const { timestamp } = line;
    if (timestamp === null) return [-Infinity, Infinity];
    const ms = Math.floor(timestamp.ms);
    const latestMs = ms + Math.ceil(timestamp.resolutionMs) - 1;
    const isNarrowed = this.assumptions.isPunctual && ms < notBeforeMs && notBeforeMs <= latestMs;
    return [(isNarrowed ? Math.floor(notBeforeMs) : ms) - this.toleranceMs, latestMs];
  }
}

/** The kinds of line after which the election timer may have been reset without a timeout. */
const resetKinds = new Set(["becameFollower", "castVote", "electedLeader", "changedLeader"]);
