/**
 * Finds the shortest run of events that tells a lasso's cycle.
 *
 * A cycle ends only when the whole state returns, including timers that the table does not show. It may
 * thus be "a campaigns, a loses, a campaigns, a loses", of which a reader needs only the first half. For
 * the same reason, those two events may occur several times before the cycle begins. We call them a *lap*,
 * and tell the first one.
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
  /** The events that happen once. */
  readonly prefix: readonly TableEvent[];
  readonly firstLap: readonly TableEvent[];
  readonly laterLaps: readonly TableEvent[];
  /** What one lap changes, or null if the cycle has no event. */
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
    return {
      prefix: events.slice(0, start),
      firstLap: [],
      laterLaps: events.slice(start),
      shift: null,
    };

  const shorterPeriod = range(1, end - start).find((period) =>
    range(start, end).every((i) => repeatsLike(events, i, start, period)),
  );
  const period = shorterPeriod ?? end - start;
  const shift =
    shorterPeriod === undefined
      ? measureShift(steps[cycle.start]!, steps[cycle.end]!)
      : measureShift(events[start]!.last, events[start + period]!.last);

  // An event that recurs one period later, where all events recur forever, does so too.
  let lapStart = start;
  while (lapStart > 0 && repeatsLike(events, lapStart - 1, start, period)) lapStart -= 1;
  return {
    prefix: events.slice(0, lapStart),
    firstLap: events.slice(lapStart, lapStart + period),
    laterLaps: events.slice(lapStart + period),
    shift,
  };
}

/**
 * Tests whether the event at `index` occurs again `period` events later, and leaves the same roles. Time
 * and terms must have advanced by as much as they do in a period from the event at `reference`.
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
  // A reason, such as "(stale log)", must recur too.
  if (omitNumbers(event.text) !== omitNumbers(repetition.text)) return false;

  const shift = measureShift(event.last, repetition.last);
  const expected = measureShift(events[reference]!.last, referenceRepetition.last);
  return shift.keepsRoles && shift.ms === expected.ms && isEqual(shift.terms, expected.terms);
}

const omitNumbers = (text: string): string => text.replaceAll(/ \d+/g, "");

function measureShift(earlier: TimelineStep, later: TimelineStep): Shift {
  const members = [...earlier.after].map(([name, old]) => ({ old, now: later.after.get(name)! }));
  return {
    ms: (later.timeMs ?? 0) - (earlier.timeMs ?? 0),
    terms: members.map(({ old, now }) => now.term! - old.term!),
    keepsRoles: members.every(({ old, now }) => now.role === old.role),
  };
}
