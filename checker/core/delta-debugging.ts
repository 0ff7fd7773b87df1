/**
 * Shrinks a failing schedule by delta debugging (Zeller and Hildebrandt, 2002).
 *
 * A random search may take hundreds of steps to reach a violation that needs only twenty. We remove a
 * block of steps, run the rest, and keep the shorter schedule if it still fails. The caller runs the
 * candidates, so this works both for the model and for a library's real code.
 */

import { range } from "es-toolkit";

/** The shortest schedule so far, and a way to try others. */
export interface Shrinkable<Step> {
  /** How many candidates are worth trying at the same time. */
  readonly width: number;
  listSteps(): readonly Step[];
  /** Makes the first candidate that still fails the new schedule. Returns its position, or -1. */
  adoptFirstFailing(candidates: readonly Step[][]): Promise<number>;
}

/**
 * Tries to remove blocks of `size` steps, whose first steps are `stride` apart. It works backward from
 * the end, so the steps that must run again after a removed block have already been shrunk.
 */
export async function removeBlocks<Step>(
  target: Shrinkable<Step>,
  size: number,
  stride: number,
): Promise<void> {
  let next = target.listSteps().length - size;
  while (next >= 0) {
    const steps = target.listSteps();
    const starts = range(next, Math.max(-1, next - target.width * stride), -stride);
    // A removal also drops the later steps that it has disabled, so a block may now lie past the end.
    const fitting = starts.filter((start) => start + size <= steps.length);
    const adopted = await target.adoptFirstFailing(
      fitting.map((start) => steps.toSpliced(start, size)),
    );
    next = (fitting[adopted] ?? starts.at(-1)!) - stride;
  }
}

/** The most timeouts that are removed at once, with all that follows from them. */
const maxTimeoutsPerBlock = 8;

/**
 * Tries to remove all steps from one election timeout up to a later one. The steps of a term depend on
 * each other, so they can often be removed only together.
 */
export async function removeTerms<Step>(
  target: Shrinkable<Step>,
  isTimeout: (step: Step) => boolean,
): Promise<void> {
  for (let start = target.listSteps().length - 1; start >= 0; start -= 1) {
    const steps = target.listSteps();
    if (start >= steps.length || !isTimeout(steps[start]!)) continue;

    const ends = range(start + 1, steps.length).filter((end) => isTimeout(steps[end]!));
    await target.adoptFirstFailing(
      ends.slice(0, maxTimeoutsPerBlock).map((end) => steps.toSpliced(start, end - start)),
    );
  }
}
