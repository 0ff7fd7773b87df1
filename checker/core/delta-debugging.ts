/**
 * Removes steps from a failing schedule for as long as it still fails (delta debugging; Zeller and Hildebrandt,
 * 2002). The caller runs the candidates, in the model or in a library's real code.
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

/** Tries to remove a block at every `stride`. It works from the end, so that what has to run again is already short. */
export async function removeBlocks<Step>(
  target: Shrinkable<Step>,
  size: number,
  stride: number,
): Promise<void> {
  let next = target.listSteps().length - size;
  while (next >= 0) {
    const steps = target.listSteps();
    const starts = range(next, Math.max(-1, next - target.width * stride), -stride);
    // A removal can also drop later steps, which it has disabled.
    const fitting = starts.filter((start) => start + size <= steps.length);
    const adopted = await target.adoptFirstFailing(
      fitting.map((start) => steps.toSpliced(start, size)),
    );
    next = (fitting[adopted] ?? starts.at(-1)!) - stride;
  }
}

/** The most timeouts that are removed at once, with all that follows from them. */
const maxTimeoutsPerBlock = 8;

/** A term can often be removed only as a whole, from the timeout that begins it to a later one. */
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
