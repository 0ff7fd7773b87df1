/**
 * Renumbers a set of indexes or terms so that only their order and their short distances remain.
 *
 * A _gap_ is the distance between two successive values. A small gap keeps its length. Every other gap is
 * _large_, and gets the one length `largeGap`, written L here:
 *
 *     0, 1, 500, 501, 9000   becomes   0, 1, 1 + L, 2 + L, 2 + 2L
 *
 * The true length of a large gap is lost. That matters only if a step creates a value inside one, as when
 * a leader appends an entry far below another member's last index. Such a step leaves a gap of slightly
 * less than L, which is how the next renumbering can tell that the gap has _shrunk_.
 */

import { sortDistinct } from "./term-index-signature.ts";

/** The length of every large gap. It is so high that no small gap can grow to it. */
export const largeGap = 2 ** 20;

/** An upper bound on how much one step can shorten a large gap. */
const maxShrinkage = 2 ** 10;

export interface GapRule {
  /** The length from which a gap is large. */
  readonly minLargeGap: number;
  /** Whether to take a gap that has shrunk for the longest small gap, instead of a large one. */
  readonly assumesShrunkIsSmall: boolean;
}

export interface CompressedNumbering {
  /** The new number of each value, in ascending order. */
  readonly numbers: ReadonlyMap<number, number>;
  /** For each large gap that has shrunk, by how much. */
  readonly shrinkages: readonly number[];
}

/** Renumbers the `values` above `first`, which keeps its number. */
export function compressGaps(
  first: number,
  values: readonly number[],
  { minLargeGap, assumesShrunkIsSmall }: GapRule,
): CompressedNumbering {
  const numbers = new Map([[first, first]]);
  const shrinkages: number[] = [];
  let previous = first;
  let number = first;
  for (const value of sortDistinct(values)) {
    if (value <= first) continue;
    const gap = value - previous;
    const hasShrunk = gap < largeGap && gap >= largeGap - maxShrinkage;
    if (hasShrunk) shrinkages.push(largeGap - gap);

    if (gap < minLargeGap) number += gap;
    else if (hasShrunk && assumesShrunkIsSmall) number += minLargeGap - 1;
    else number += largeGap;

    numbers.set(value, number);
    previous = value;
  }
  return { numbers, shrinkages };
}

/** A renumbered value is the sum of the gaps below it. Returns that of the small ones, and counts the others. */
export function splitIntoGaps(number: number): { small: number; largeGaps: number } {
  const largeGaps = Math.round(number / largeGap);
  return { small: number - largeGaps * largeGap, largeGaps };
}
