/**
 * Chooses the terms and log indexes with which normalization-audit.ts repeats a module's step.
 *
 * A _gap_ is the distance between two successive values. Term normalization keeps small gaps, but gives
 * every large gap the length 2^20. So the indexes 0, 1, 1048577, 1048578 stand for 0, 1, n, n + 1 with any
 * large n. We cannot try every n, so we try those at which a module is most likely to act differently:
 *
 *     0, 1, 4, 5                      the shortest gap, and
 *     0, 1, h + 1, h + 2              a huge gap h, to lie on both sides of any threshold
 *     0, 1, 17, 18                    a gap that depends on the seed, to vary the remainders
 *     0, 1, 100, 101                  for the constant 100 in the source, as in `commit === 100`
 *     0, 1, 101, 102                  the same as a distance, as in `last - match === 100`
 *
 * Terms are treated alike, except that normalization also forgets how far the first term is from 0.
 */

import { uniqBy } from "es-toolkit";

import { createHugeNumber } from "#checker/core/properties/huge-number.ts";
import type { TermAndIndexConstants } from "./source-constants.ts";

/** Each list is in ascending order, without duplicates. The indexes begin with 0. */
export interface TermsAndIndexes {
  readonly terms: readonly number[];
  readonly indexes: readonly number[];
}

/** The distance to a value from the previous value, or from 0 for the first value of a list. */
interface Gap {
  /** An "exact" gap always has its `minLength`. The other two kinds may be longer by any amount. */
  readonly kind: "exact" | "large" | "beforeFirstTerm";
  readonly minLength: number;
}

/** Tells large gaps from exact ones. A step may have shortened a large gap, so we cannot test for 2^20. */
const largeGapThreshold = 1000;
/** The shortest and the longest length that we give to a large gap. */
const shortestLength = 3;
const hugeLength = createHugeNumber(33);
/** Limits the cost of a source with many constants. Other seeds select the trials that are left out. */
const maxTrialsAtConstants = 32;

/**
 * Returns some of the concrete values for which normalized terms and indexes stand. In each trial, the
 * value at a position replaces the normalized value at that position.
 *
 * @param minTerm - The lowest value to give to the first term.
 * @param seed - Varies the choice, so that the many steps of a search together try many values.
 */
export function chooseTrialValues(
  normalized: TermsAndIndexes,
  minTerm: number,
  constants: TermAndIndexConstants,
  seed: number,
): TermsAndIndexes[] {
  // Normalization never moves term 0 or index 0.
  const startAtZero: Gap = { kind: "exact", minLength: 0 };
  const firstTermGap: Gap =
    normalized.terms[0] === 0 ? startAtZero : { kind: "beforeFirstTerm", minLength: minTerm };
  const termGaps = [firstTermGap, ...listGapsBetween(normalized.terms)];
  const indexGaps = [startAtZero, ...listGapsBetween(normalized.indexes)];

  const layOutBoth = (spacing: Spacing): TermsAndIndexes => ({
    terms: layOut(termGaps, spacing),
    indexes: layOut(indexGaps, spacing),
  });
  const shortest = layOutBoth(shortestSpacing);
  // The moduli are arbitrary. They are coprime, so that the three remainders vary independently.
  const varied = layOutBoth({
    termShift: 1 + (seed % 11),
    largeGap: shortestLength + 1 + (seed % 29),
  });
  const huge = layOutBoth({ termShift: hugeLength + 1 + 2 * (seed % 1009), largeGap: hugeLength });
  const unequal = { terms: shortest.terms, indexes: layOutUnequally(indexGaps) };

  const termLists = layOutAtConstants(termGaps, constants.terms, constants.period);
  const indexLists = layOutAtConstants(indexGaps, constants.indexes, constants.period);
  const atConstants = [
    ...termLists.map((terms) => ({ terms, indexes: shortest.indexes })),
    ...indexLists.map((indexes) => ({ terms: shortest.terms, indexes })),
  ];
  const stride = Math.ceil(atConstants.length / maxTrialsAtConstants);
  const selected = atConstants.filter((_, i) => i % stride === seed % stride);

  return [shortest, varied, huge, unequal, ...selected];
}

function listGapsBetween(values: readonly number[]): Gap[] {
  return values.slice(1).map((value, i) => {
    const length = value - values[i]!;
    return length < largeGapThreshold
      ? { kind: "exact", minLength: length }
      : { kind: "large", minLength: shortestLength };
  });
}

interface Spacing {
  /** How far the first term lies above its lowest possible value. */
  readonly termShift: number;
  /** The length of every large gap. */
  readonly largeGap: number;
}

const shortestSpacing: Spacing = { termShift: 0, largeGap: shortestLength };

/** Gives each gap a length, and returns the value at the end of each gap. */
function layOut(gaps: readonly Gap[], { termShift, largeGap }: Spacing): number[] {
  const values: number[] = [];
  let value = 0;
  for (const { kind, minLength } of gaps) {
    if (kind === "large") value += largeGap;
    else if (kind === "beforeFirstTerm") value += minLength + termShift;
    else value += minLength;
    values.push(value);
  }
  return values;
}

/** An instruction to make the gap at `position` longer by `extra`. */
interface Stretch {
  readonly position: number;
  readonly extra: number;
}

const applyStretch = (values: readonly number[], { position, extra }: Stretch): number[] =>
  values.map((value, i) => (i < position ? value : value + extra));

/**
 * Makes the first large gap huge, and keeps the others short. This detects code that depends on a ratio,
 * such as a test of whether a follower has 90 % of the leader's log.
 */
function layOutUnequally(gaps: readonly Gap[]): number[] {
  const shortest = layOut(gaps, shortestSpacing);
  const position = gaps.findIndex(({ kind }) => kind === "large");
  if (position === -1) return shortest;
  return applyStretch(shortest, { position, extra: hugeLength - shortestLength });
}

/**
 * Returns lists in which a value, or the distance between two values, equals one of the constants. Each
 * list differs from the shortest layout in one gap: the first gap within that distance that can grow.
 */
function layOutAtConstants(
  gaps: readonly Gap[],
  constants: readonly number[],
  period: number | null,
): number[][] {
  const shortest = layOut(gaps, shortestSpacing);
  const gapStarts = [0, ...shortest.slice(0, -1)];

  const stretches: Stretch[] = [];
  for (const [firstGap, from] of gapStarts.entries()) {
    const position = gaps.findIndex(({ kind }, i) => i >= firstGap && kind !== "exact");
    if (position === -1) break;

    for (const to of shortest.slice(position)) {
      for (const constant of constants) {
        const extra = computeExtraLength(to - from, constant, period);
        if (extra > 0) stretches.push({ position, extra });
      }
    }
  }

  const distinct = uniqBy(stretches, ({ position, extra }) => `${position} ${extra}`);
  return distinct.map((stretch) => applyStretch(shortest, stretch));
}

/**
 * Returns how much to add to a distance so that it equals a constant, or 0 if no addition helps.
 *
 * A distance that is already too long can still get the same remainders as the constant. For example,
 * `term % 7 === 0` needs a trial even if terms begin at 151. We then add 3, because 154 is 7 + 21 * 7.
 *
 * @param period - A common multiple of the module's divisors, or null if the module never uses `%`.
 */
function computeExtraLength(distance: number, constant: number, period: number | null): number {
  if (distance <= constant) return constant - distance;
  if (period === null) return 0;

  const periods = Math.ceil((distance - constant) / period);
  return constant + periods * period - distance;
}
