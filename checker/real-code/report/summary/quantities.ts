/** Formats the numbers in the summary of a search. */

import { formatList, formatWithThousandsSeparators } from "#traces/util/format.ts";

/** Formats a count with its noun, such as "4,120 elections". */
export const formatAmount = (count: number, noun: string): string =>
  `${formatWithThousandsSeparators(count)} ${noun}${count === 1 ? "" : "s"}`;

/** Formats cluster sizes, which must be in ascending order, as "1 to 4 voters" or "3 or 5 members". */
export function formatClusterSizes(sizes: readonly number[], noun: "voter" | "member"): string {
  const [smallest, largest] = [sizes[0]!, sizes.at(-1)!];
  const isRange = sizes.length > 2 && largest - smallest === sizes.length - 1;
  const numbers = isRange ? `${smallest} to ${largest}` : formatList(sizes.map(String), "or");
  return `${numbers} ${noun}${largest === 1 ? "" : "s"}`;
}
