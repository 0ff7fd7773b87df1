/**
 * Finds the shortest run of events that tells a lasso's cycle.
 *
 * A cycle ends only when the whole state returns, including timers that the table does not show. It may
 * thus be "a campaigns, a loses, a campaigns, a loses", of which a reader needs only the first half. For
 * the same reason, those two events may occur several times before the cycle begins. We call that stretch
 * the lead-in.
 */

import { isEqual, range } from "es-toolkit";

import type { Trace } from "#traces/format/documents.ts";
import type { TimelineStep } from "#traces/render/timeline.ts";
import type { TableEvent } from "./table-events.ts";

/** The steps with indexes from `start` to `end - 1`. The trace goes on to repeat them. */
export type Cycle = NonNullable<Trace["claim"]["cycle"]>;

/** How the cluster changes from one step to a later one. */
export interface Shift {
  /** The time that passes, or 0 if the model has no clocks. */
  readonly ms: number;
  /** The growth of each member's term. */
  readonly terms: readonly number[];
  readonly keepsRoles: boolean;
}

interface FoldedCycle {
  readonly prefix: readonly TableEvent[];
  readonly leadIn: readonly TableEvent[];
  /** The shortest run of events that repeats, from the start of the cycle. */
  readonly iteration: readonly TableEvent[];
  /** What one iteration changes, or null if the cycle has no event. */
  readonly shift: Shift | null;
}

/** Divides the events of a lasso. An event belongs where its last step is. */
export function foldCycle(
  events: readonly TableEvent[],
  steps: readonly TimelineStep[],
  cycle: Cycle,
): FoldedCycle {
  const countBefore = (step: number) => events.filter(({ last }) => last.index < step).length;
  const [start, end] = [countBefore(cycle.start), countBefore(cycle.end)];
  if (start === end)
    return { prefix: events.slice(0, start), leadIn: [], iteration: [], shift: null };

  const shorterPeriod = range(1, end - start).find((period) =>
    range(start, end).every((i) => repeatsLike(events, i, start, period)),
  );
  const period = shorterPeriod ?? end - start;
  const shift =
    shorterPeriod === undefined
      ? measureShift(steps[cycle.start]!, steps[cycle.end]!)
      : measureShift(events[start]!.first, events[start + period]!.first);

  const leadInStart = findLeadInStart(events, start, period);
  return {
    prefix: events.slice(0, leadInStart),
    leadIn: events.slice(leadInStart, start),
    iteration: events.slice(start, start + period),
    shift,
  };
}

/** Returns the index of the first event of the lead-in, or `cycleStart` if there is none. */
function findLeadInStart(
  events: readonly TableEvent[],
  cycleStart: number,
  period: number,
): number {
  let start = cycleStart;
  while (start > 0 && repeatsLike(events, start - 1, cycleStart, period)) start -= 1;
  // One row replaces the lead-in, which is worth it only for a whole iteration and for several rows.
  return cycleStart - start >= Math.max(2, period) ? start : cycleStart;
}

/**
 * Tests whether the event at `index` occurs again `period` events later, with the same roles. Time and
 * terms must have advanced by as much as they do in a period from the event at `reference`.
 */
function repeatsLike(
  events: readonly TableEvent[],
  index: number,
  reference: number,
  period: number,
): boolean {
  const [event, repetition] = [events[index]!, events[index + period]];
  const referenceRepetition = events[reference + period];
  if (event.pattern !== repetition?.pattern || referenceRepetition === undefined) return false;

  const shift = measureShift(event.first, repetition.first);
  const expected = measureShift(events[reference]!.first, referenceRepetition.first);
  return shift.keepsRoles && shift.ms === expected.ms && isEqual(shift.terms, expected.terms);
}

function measureShift(earlier: TimelineStep, later: TimelineStep): Shift {
  const members = [...earlier.before].map(([name, old]) => ({ old, now: later.before.get(name)! }));
  return {
    ms: (later.timeMs ?? 0) - (earlier.timeMs ?? 0),
    terms: members.map(({ old, now }) => now.term! - old.term!),
    keepsRoles: members.every(({ old, now }) => now.role === old.role),
  };
}
