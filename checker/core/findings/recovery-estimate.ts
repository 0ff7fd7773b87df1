/**
 * Defines the result of a simulation: the time until a leader is stable, with its uncertainty.
 *
 * An exhaustive search gives the worst case, which may be unbounded. An operator also wants to know the
 * typical case, such as "half of the recoveries take under 1.2 s". This schema is part of the JSON
 * report.
 */

import Type from "typebox";

import {
  countSchema,
  probabilitySchema,
  strictObject,
  type InferReadonly,
} from "#traces/format/shared-types.ts";

const amountSchema = Type.Number({ minimum: 0 });

/** A value that a sample suggests, with the limits of its 95 % confidence interval. */
const estimateSchema = strictObject({ value: amountSchema, low: amountSchema, high: amountSchema });
export type Estimate = InferReadonly<typeof estimateSchema>;

const nullableEstimateSchema = Type.Union([estimateSchema, Type.Null()]);

/** The fewest runs from which we estimate the chance of a long recovery. */
export const tailEndRuns = 10;

/**
 * The time until a stable leader is elected, as estimated by simulation. If the field `timeline` is
 * present, it is instead the total time in which no leader can commit.
 */
export const recoveryTimeEstimateSchema = strictObject({
  /** The mean one-way latency. A message takes between half and one and a half times as long. A timeline has none. */
  latencyMs: Type.Optional(amountSchema),
  tickMs: countSchema,
  /** The share of each recovery time, rounded up to ticks, in ascending order of time. */
  distribution: Type.Array(
    Type.Unsafe<[ticks: number, probability: number]>({
      description: "a pair of a tick count and its probability",
      type: "array",
      prefixItems: [countSchema, probabilitySchema],
      minItems: 2,
      items: false,
    }),
  ),
  /**
   * The longest recovery time that at least `tailEndRuns` runs reach, and its chance. It is absent if
   * that time is 0.
   */
  tailEnd: Type.Optional(strictObject({ ms: amountSchema, chance: probabilitySchema })),
  /** From here to `stepDowns`, a field is null if it depends on runs that did not recover. */
  meanMs: nullableEstimateSchema,
  medianMs: nullableEstimateSchema,
  p90Ms: nullableEstimateSchema,
  p99Ms: nullableEstimateSchema,
  p999Ms: nullableEstimateSchema,
  /** The mean number of election rounds. */
  campaigns: nullableEstimateSchema,
  stepDowns: nullableEstimateSchema,
  /** The chance that recovery takes at least `ms`. It includes the runs that did not recover. */
  atLeast: Type.Array(strictObject({ ms: amountSchema, chance: estimateSchema })),
  /** The chance that no leader is stable at `horizonMs`, when a run is given up. */
  unrecovered: estimateSchema,
  horizonMs: countSchema,
  /** For a timeline of faults: the number of runs, and the chance that a run has an election with a winner. */
  timeline: Type.Optional(strictObject({ runs: countSchema, leaderChange: estimateSchema })),
});
export type RecoveryTimeEstimate = InferReadonly<typeof recoveryTimeEstimateSchema>;
