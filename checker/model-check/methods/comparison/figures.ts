/** Defines the part of a report that compares a change with its base. */

import Type from "typebox";

import {
  countSchema,
  singleLineTextSchema,
  strictObject,
  stringEnum,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

/**
 * What is measured in a run. Less is better.
 * - "read", "write": the time until a client that asks the leader at the last event is served;
 * - "laterRead", "laterWrite": the same for a client that comes once the cluster is calm again;
 * - "catchUp": the time after the last event in which some member lacks a leader or its committed log;
 * - "elections": the leaders that are elected, apart from the targets of transfers;
 * - "failedTransfers": 1 if the target of a transfer is not elected within an election timeout, and else 0;
 * - "snapshots": the snapshots that are sent.
 */
const timeMeasures = ["write", "read", "catchUp", "laterWrite", "laterRead"] as const;
export const measures = [...timeMeasures, "elections", "failedTransfers", "snapshots"] as const;
export type Measure = (typeof measures)[number];

export const isTime = (measure: Measure): boolean => timeMeasures.some((each) => each === measure);

const figureSchema = strictObject({
  /** A time is in milliseconds. A client that gives up counts with the time that it has waited. */
  mean: Type.Number(),
  /** The runs in which it gave up. */
  givenUp: countSchema,
});

const differenceSchema = strictObject({
  /** For example, "the leader is cut off". */
  description: singleLineTextSchema,
  /** The size of the cluster before the case. */
  members: countSchema,
  measure: stringEnum(...measures),
  direction: stringEnum("worse", "better"),
  changed: figureSchema,
  base: figureSchema,
  /** The pairs of runs behind those figures, and those of them that differ in this direction. */
  runs: countSchema,
  differingRuns: countSchema,
});
export type Difference = InferReadonly<typeof differenceSchema>;

export const comparisonSchema = strictObject({
  /** The cases that were compared in at least one pair of runs. */
  cases: countSchema,
  /** The cases that were left when the steps ran out: never run, or not often enough. */
  untriedCases: countSchema,
  undecidedCases: countSchema,
  /** The largest comes first. An election, a failed transfer or a snapshot counts as much as an election timeout. */
  differences: Type.Array(differenceSchema),
  /** In the trace of the largest loss, the number of the step at which the case begins. */
  firstStep: Type.Optional(countSchema),
});
export type Comparison = InferReadonly<typeof comparisonSchema>;
