/**
 * Formats the estimates of a simulation with no more digits than its runs justify. For example,
 * 1.2345 with a standard error of 0.05 is printed as "1.2", and a chance of 0.00017 as "1 in
 * 6,000".
 */

import type { Estimate } from "#checker/core/findings/recovery-estimate.ts";
import { formatWithThousandsSeparators } from "#traces/util/format.ts";

/**
 * Formats an estimate so that its standard error is at most 1 in the last digit. If not even the
 * first digit is significant, it gives a range instead.
 *
 * @param unit - The estimate is divided by this, as in 1000 to print milliseconds as seconds.
 * @param isRange - Whether to give a range in any case.
 */
export function formatEstimate(
  { value, low, high }: Estimate,
  unit = 1,
  maxDigits = 3,
  isRange = false,
): string {
  if (high === 0) return "0";

  // A "place" is the exponent of a decimal digit: 0 for the ones, and -1 for the tenths.
  const firstPlace = Math.floor(Math.log10((isRange ? high : value || high) / unit));
  // A 95% confidence interval reaches about two standard errors to each side.
  const standardError = Math.max(high - value, value - low) / 2 / unit;
  const lastPlace = Math.max(Math.ceil(Math.log10(standardError)), firstPlace + 1 - maxDigits);

  const format = (number: number, place: number, round = Math.round): string =>
    (round(number / unit / 10 ** place) * 10 ** place).toFixed(Math.max(0, -place));
  if (lastPlace <= firstPlace && !isRange) return format(value, lastPlace);
  return `${format(low, firstPlace, Math.floor)} to ${format(high, firstPlace, Math.ceil)}`;
}

/**
 * Formats a chance as "1.4 %", or as "1 in 6,000" if it is below 1 %. If it is not known within a
 * factor of 1.5, as when the event was never seen, only its upper bound is given.
 */
export function formatChance(chance: Estimate): string {
  const { value, low, high } = chance;
  const formatOdds = (probability: number, round: (number: number) => number): string => {
    const unit = 10 ** Math.floor(Math.log10(1 / probability));
    return `1 in ${formatWithThousandsSeparators(round(1 / probability / unit) * unit)}`;
  };
  if (isImprecise(chance))
    return `< ${high < 0.01 ? formatOdds(high, Math.floor) : `${Math.ceil(100 * high)} %`}`;
  if (value > 0.99) return `> ${Math.floor(100 * low)} %`;
  return value < 0.01 ? formatOdds(value, Math.round) : `${formatEstimate(chance, 0.01, 2)} %`;
}

/** Formats a chance for a table, whose cells need one unit. An imprecise one is given as a range. */
export function formatPercentage(chance: Estimate): string {
  if (chance.value > 0.99) return formatChance(chance);
  return `${formatEstimate(chance, 0.01, 2, isImprecise(chance)).replace(/^[0.]+ to/, "<")} %`;
}

const isImprecise = ({ value, low, high }: Estimate) => high > 1.5 * value || value > 1.5 * low;

/** Returns a text such as "28% (21-36)" or "0% (0-0.4)". */
export const formatChanceWithInterval = ({ value, low, high }: Estimate): string =>
  `${formatPercentDigits(value)}% (${formatPercentDigits(low)}-${formatPercentDigits(high)})`;

/** Near 0 and 100 it adds a digit, so that a rare event does not look impossible. */
export function formatPercentDigits(chance: number): string {
  const distanceFromCertain = Math.min(chance, 1 - chance);
  if (distanceFromCertain === 0 || distanceFromCertain > 0.005) return (100 * chance).toFixed(0);
  return (100 * chance).toFixed(Math.ceil(-Math.log10(100 * distanceFromCertain)));
}
