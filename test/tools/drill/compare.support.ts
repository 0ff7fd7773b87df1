/** Shared by compare.test.ts and compare.slow.test.ts. */

/** Expands a histogram of recovery times in ticks into a sample. */
export const expandHistogram = (counts: Readonly<Record<number, number>>): readonly number[] =>
  Object.entries(counts).flatMap(([ticks, count]) => Array<number>(count).fill(Number(ticks)));
