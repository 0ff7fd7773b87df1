/**
 * Defines the part of the JSON report that compares a modified variant with its base. Each difference
 * is one measure in one benchmark case, such as the time to commit a write after the leader is
 * isolated.
 */

import Type from "typebox";

import {
  countSchema,
  singleLineTextSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

/**
 * What is measured in a run. For every measure, less is better.
 * - "read", "write": the time until a client is served, if it asks right after the case's last event.
 * - "laterRead", "laterWrite": the same for a client that asks once the cluster is healthy again.
 * - "catchUp": the time after the last event during which some member lacks a leader or its committed
 *   log.
 * - "elections": the number of leaders elected, not counting the target of a leadership transfer.
 * - "failedTransfers": 1 if the target of a transfer is not elected within an election timeout,
 *   otherwise 0.
 * - "snapshots": the number of snapshots sent.
 */
const timeMeasures = ["write", "read", "catchUp", "laterWrite", "laterRead"] as const;
export const measures = [...timeMeasures, "elections", "failedTransfers", "snapshots"] as const;
export type Measure = (typeof measures)[number];

export const isTime = (measure: Measure): boolean => timeMeasures.some((each) => each === measure);

const measurementSchema = strictObject({
  /** The mean over all runs. Times are in milliseconds, and include the wait of a client that gave up. */
  mean: Type.Number(),
  /** The number of runs in which the client gave up. */
  givenUp: countSchema,
});

const differenceSchema = strictObject({
  /** For example, "the leader is cut off". */
  description: singleLineTextSchema,
  /** The size of the cluster before the case. */
  members: countSchema,
  measure: stringEnum(...measures),
  direction: stringEnum("worse", "better"),
  changed: measurementSchema,
  base: measurementSchema,
  /** The number of pairs of runs behind `changed` and `base`. */
  runs: countSchema,
  /** How many of those pairs differ in `direction`. */
  differingRuns: countSchema,
});
export type Difference = InferReadonly<typeof differenceSchema>;

export const comparisonSchema = strictObject({
  /** The cases that were compared in at least one pair of runs. */
  cases: countSchema,
  /** The cases that never ran, because the step budget was spent. */
  untriedCases: countSchema,
  /** The cases that ran, but too few times for a decision. */
  undecidedCases: countSchema,
  /**
   * Sorted by size, the largest first. One election, failed transfer or snapshot weighs as much as a
   * delay of one election timeout.
   */
  differences: Type.Array(differenceSchema),
  /** The step at which the case's event begins, in the trace of the largest regression. */
  firstStep: Type.Optional(countSchema),
});
export type Comparison = InferReadonly<typeof comparisonSchema>;
